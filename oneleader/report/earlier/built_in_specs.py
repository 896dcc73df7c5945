"""Recognize the released texts of the built-in specs whose properties or assumptions have changed since."""

from oneleader.spec.source import Source

RELEASED_TEXTS = {
    "lease": ("75f04667bc8ff28a0fff0de0d442e00c2b3e70013bc8ce1799431dd261b83fc0",),
    "patroni": (
        "533eabf707005b42bd43b42ff9a5eb3f7f66fd978b540f809465c0ad3731dd5b",
        "6f78f37c70e43b5b6b955fd62c393d1081d1d710ce9f8afbff9d52ff67d0df4d",
    ),
    "paxos": ("2a0d851370ed148d63f9e039440e538a1d86e9429343797f663c8aacd1a7597a",),
    "prevote": ("6e23f3eeca9eef48b890cf44058131207b2f024a5e39cefd44f2652ac5d4321d",),
    "priority": (
        "097eef134685958c8fd7c0cbaeb6a5267a00fce9353d2c9e1b31aecee004844e",
        "f2007bd7e111b9a001ad6548345901f2e993887202c99abbcc62d6de305dfabe",
    ),
    "production": (
        "b544ebc26f6c5ea11a4d38b5d8e3e382a8f51c411b0f3ff8c0ea1fefea7dfc0d",
        "e821a004c376f5125e0f89e49deee9c9fb864030bf55be21cf3d04736152654d",
    ),
    "production_members": ("45239acfc27aca2f26b859fe8191f499e545b90df995c2b6ef5b8ee330e3e545",),
    "production_register": ("bfaebbbd9b086fa461a82c5a727eae66c3fc5c990843642149af569ed0ab4c01",),
    "raft_log": ("25ce529bbd1b3c0cc380ba6e8cf3a7ec1c07ea702a89b5b3ee58fe655bf8785b",),
    "viewstamped": ("f1e4d737ac834617ea6e75d23d6080a5b8ce12c6b92bc5417dab031a0867fabd",),
    "zookeeper_election": (
        "062873e77774169b394e18fbd448bc7de5d008e86ef8720c2ce4dc559ec25cca",
        "51a16936b4c9ecce31b08182a9de55f9e1facc5207c77f624796069ca8f73d76",
        "c1628d3d80b2f233fa7919c12fe70d80d9683cec34b5717494799d1a3b3f7980",
    ),
}
"""The SHA-256 of those texts, by the name of the spec. A text that differs only in its comments needs no entry."""


def is_released_text(name: str, source: Source) -> bool:
    return source.sha256 in RELEASED_TEXTS.get(name, ())
