-- Rejects writes from a deposed leader. This script can be applied more than once.
-- `DROP SCHEMA oneleader CASCADE;` removes all fences.
BEGIN ISOLATION LEVEL READ COMMITTED;
SET LOCAL client_min_messages = warning;
SET LOCAL oneleader.syncing = 'on';
CREATE SCHEMA IF NOT EXISTS oneleader;

-- Each election's highest token is stored twice:
-- * Writes are checked against a sequence, because every connection sees its value at once, at any isolation level.
-- * Every writing transaction stores its token in this table, because a commit does not otherwise make another
--   transaction's setval durable, and logical replication does not copy sequences. Concurrent transactions use
--   different rows ("slots"), so that they do not wait for each other. The first slot has the election's name.
-- A trigger on the table keeps the sequence at or above every slot.
CREATE TABLE IF NOT EXISTS oneleader.fences (name text PRIMARY KEY, token bigint NOT NULL);
COMMENT ON TABLE oneleader.fences IS 'Committed fencing tokens. oneleader.tokens() returns the tokens in force.';

CREATE OR REPLACE FUNCTION oneleader.fence() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $fence$
DECLARE
    fence text := TG_ARGV[0];
    given text := coalesce(current_setting('oneleader.token', true), '');
    fence_key text := left(encode(sha256(convert_to(fence, 'UTF8')), 'hex'), 32);
    write_lock bigint;
    highest regclass;
    mine bigint;
    newest bigint;
    slot text := fence;
    slot_number integer := 1;
    conflicts integer := 0;
BEGIN
    IF current_setting('oneleader.admitted_' || fence_key, true) = 'token ' || given THEN
        RETURN NULL;  -- this transaction already holds the write lock, so the highest token cannot have changed
    ELSIF given = '' AND TG_ARGV[1] = 'optional' THEN
        RETURN NULL;
    ELSIF given = '' THEN
        RAISE EXCEPTION 'only the leader may write to %, and this connection has no fencing token', TG_RELID::regclass
            USING ERRCODE = 'OL428', HINT = 'Connect with PGOPTIONS="-c oneleader.token=...".';
    ELSIF given = 'none' THEN
        RAISE EXCEPTION 'only the leader may write to %, and this connection was opened on a non-leader host',
            TG_RELID::regclass USING ERRCODE = 'OL428';
    ELSIF given !~ '^[0-9]{1,19}$' OR length(given) = 19 AND given COLLATE "C" > '9223372036854775807' THEN
        RAISE EXCEPTION 'invalid oneleader.token: %', given
            USING ERRCODE = 'OL400', HINT = 'A fencing token is an integer from 0 to 9223372036854775807.';
    END IF;
    mine := given;
    write_lock := hashtextextended('oneleader.fences ' || fence, 0);
    highest := to_regclass('oneleader.token_' || fence_key);
    IF highest IS NULL THEN
        RAISE EXCEPTION 'the fence of election % is incomplete', fence
            USING HINT = 'Apply the output of `oneleader fence postgres` again.';
    END IF;
    LOCK oneleader.fences IN ROW EXCLUSIVE MODE;  -- before the sequence, in the same order as a manual change

    -- Writers share the write lock until they commit, and the token rises only under the exclusive lock. So every
    -- transaction with an older token has ended before the first write with a newer one is admitted.
    IF coalesce(pg_sequence_last_value(highest), -1) < mine THEN
        BEGIN
            -- Only one connection of the new leader may ask for the exclusive lock. A second one would wait for the
            -- first one's transaction.
            PERFORM pg_advisory_xact_lock(hashtextextended('oneleader.advance ' || fence, 0));
            IF coalesce(pg_sequence_last_value(highest), -1) < mine THEN
                PERFORM pg_advisory_xact_lock(write_lock);
                PERFORM setval(highest, mine);
            END IF;
            RAISE SQLSTATE 'OL000';  -- rolling back this block releases both locks, and does not undo setval
        EXCEPTION WHEN SQLSTATE 'OL000' THEN
            NULL;
        END;
    END IF;
    PERFORM pg_advisory_xact_lock_shared(write_lock);
    newest := pg_sequence_last_value(highest);
    IF newest > mine THEN
        RAISE EXCEPTION 'stale fencing token %: a newer leader has written with token %', mine, newest
            USING ERRCODE = 'OL412', HINT = 'This leader has been deposed. It should stop and not retry.',
                DETAIL = 'A write counts even if it was rolled back. See SELECT * FROM oneleader.tokens().';
    END IF;

    -- Store the token in the first free slot. If it is there already, the upsert only locks the row, which still makes
    -- the commit flush the WAL. The table is never queried here: SERIALIZABLE writers would then abort each other.
    LOOP
        IF pg_try_advisory_xact_lock(hashtextextended('oneleader.slot ' || slot, 0)) THEN
            IF current_setting('transaction_isolation') = 'read committed' THEN  -- needs no subtransaction
                INSERT INTO oneleader.fences AS stored VALUES (slot, mine)
                    ON CONFLICT (name) DO UPDATE SET token = mine WHERE stored.token < mine;
                EXIT;
            END IF;
            BEGIN
                INSERT INTO oneleader.fences AS stored VALUES (slot, mine)
                    ON CONFLICT (name) DO UPDATE SET token = mine WHERE stored.token < mine;
                EXIT;
            EXCEPTION WHEN serialization_failure THEN  -- the slot has changed since this transaction's snapshot
                conflicts := conflicts + 1;
                IF conflicts = 100 THEN
                    RAISE;  -- a transaction that the server has marked for abort fails on every slot
                END IF;
            END;
        END IF;
        slot_number := slot_number + 1;
        slot := format('%s (oneleader slot %s)', fence, slot_number);
    END LOOP;
    PERFORM set_config('oneleader.admitted_' || fence_key, 'token ' || given, true);
    RETURN NULL;
END
$fence$;
REVOKE ALL ON FUNCTION oneleader.fence() FROM PUBLIC;

CREATE OR REPLACE FUNCTION oneleader.election_of(slot text) RETURNS text
LANGUAGE sql IMMUTABLE SET search_path = pg_catalog, pg_temp AS $election$
    SELECT regexp_replace(slot, ' [(]oneleader slot [0-9]+[)]$', '')
$election$;

CREATE OR REPLACE FUNCTION oneleader.sequence_of(election text) RETURNS text
LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $sequence$
    SELECT 'oneleader.token_' || left(encode(sha256(convert_to(election, 'UTF8')), 'hex'), 32)
$sequence$;

-- Returns each election that has a fenced table, the token in force, and the highest committed token.
CREATE OR REPLACE FUNCTION oneleader.tokens() RETURNS TABLE (name text, token bigint, committed bigint)
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $tokens$
    SELECT election, pg_sequence_last_value(to_regclass(oneleader.sequence_of(election))), (
        SELECT max(token) FROM oneleader.fences WHERE oneleader.election_of(name) = election COLLATE "default"
    ) FROM (
        SELECT DISTINCT convert_from(
            substr(tgargs, 1, position(decode('00', 'hex') IN tgargs) - 1), getdatabaseencoding()
        ) FROM pg_trigger WHERE tgfoid = 'oneleader.fence()'::regprocedure AND tgnargs > 0
    ) AS fenced (election) ORDER BY election
$tokens$;

-- Applies a change of oneleader.fences to the sequences.
CREATE OR REPLACE FUNCTION oneleader.apply_token() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $apply$
DECLARE
    election text;
    highest regclass;
BEGIN
    IF TG_WHEN = 'BEFORE' THEN
        LOCK oneleader.fences IN EXCLUSIVE MODE;  -- a manual change waits for open writes before it locks any row
        RETURN NULL;
    ELSIF TG_OP = 'TRUNCATE' THEN
        FOR highest IN
            SELECT oid FROM pg_class
            WHERE relnamespace = 'oneleader'::regnamespace AND relkind = 'S' AND starts_with(relname, 'token_')
        LOOP
            EXECUTE format('ALTER SEQUENCE %s RESTART', highest);
        END LOOP;
        RETURN NULL;
    END IF;
    election := oneleader.election_of(coalesce(NEW.name, OLD.name));
    highest := to_regclass(oneleader.sequence_of(election));
    IF pg_trigger_depth() > 1 THEN
        -- Written by a fence. An old one, which can still be running during an upgrade, uses no sequence.
        IF NEW.token > coalesce(pg_sequence_last_value(highest), -1) THEN
            PERFORM setval(highest, NEW.token);
        END IF;
        RETURN NULL;
    END IF;

    -- Changed manually or by logical replication. A manual change of the first slot replaces the other slots.
    IF OLD.name = election AND current_setting('session_replication_role') <> 'replica' THEN
        DELETE FROM oneleader.fences WHERE oneleader.election_of(name) = election AND name <> election;
    END IF;
    IF highest IS NOT NULL THEN
        EXECUTE format('ALTER SEQUENCE %s RESTART', highest);  -- waits for writers, and makes setval transactional
        PERFORM setval(highest, max(token)) FROM oneleader.fences
            WHERE oneleader.election_of(name) = election AND token >= 0;
    END IF;
    RETURN NULL;
END
$apply$;
REVOKE ALL ON FUNCTION oneleader.apply_token() FROM PUBLIC;
