static int sort_$KIND(uint64_t *rows, uint64_t *key, const uint64_t *within)
{
    int tied = 0;
    for (uint32_t i = 0; i + 1 < $SIZE; i++) {
        uint32_t least = i;
        for (uint32_t j = i + 1; j < $SIZE && (!within || within[j] == within[i]); j++)
            if (key[j] < key[least])
                least = j;
        if (least != i) {
            const uint64_t kept = key[i];
            key[i] = key[least];
            key[least] = kept;
            exchange_$KIND(rows, i, least);
        }
    }
    for (uint32_t i = 0; i + 1 < $SIZE; i++)
        tied |= key[i] == key[i + 1] && (!within || within[i] == within[i + 1]);
    return tied;
}
