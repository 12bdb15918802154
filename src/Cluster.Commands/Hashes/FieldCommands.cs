using Cluster.Commands.Collections;
using Cluster.Commands.Requests;
using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Table.KeyPositions;

namespace Cluster.Commands.Hashes;

/// <summary>The hash commands that name their fields after FIELDS. Most concern their expiry.</summary>
internal static class FieldCommands
{
    private const string Fields = "FIELDS numfields field [field ...]";
    private const string Conditional = $"[NX | XX | GT | LT] {Fields}";

    // The reply for each field.
    private const int NoField = -2, NoExpiry = -1, Unmet = 0, Changed = 1, Deleted = 2;

    public static readonly DataCommand[] All =
    [
        new("hexpire", -6, FastWrite, OneKey, $"key seconds {Conditional}", "Sets the time to live of fields in seconds.",
            (ref call) => Expire(ref call, ExpiryUnit.Seconds)),
        new("hpexpire", -6, FastWrite, OneKey, $"key milliseconds {Conditional}", "Sets the time to live of fields in milliseconds.",
            (ref call) => Expire(ref call, ExpiryUnit.Millis)),
        new("hexpireat", -6, FastWrite, OneKey, $"key unix-time-seconds {Conditional}", "Sets the expiry of fields in seconds since 1970.",
            (ref call) => Expire(ref call, ExpiryUnit.SecondsSince1970)),
        new("hpexpireat", -6, FastWrite, OneKey, $"key unix-time-milliseconds {Conditional}",
            "Sets the expiry of fields in milliseconds since 1970.", (ref call) => Expire(ref call, ExpiryUnit.MillisSince1970)),
        new("httl", -5, FastRead, OneKey, $"key {Fields}", "Returns the remaining time to live of fields in seconds.",
            (ref call) => Show(ref call, KeyOptions.Seconds)),
        new("hpttl", -5, FastRead, OneKey, $"key {Fields}", "Returns the remaining time to live of fields in milliseconds.",
            (ref call) => Show(ref call, KeyOptions.None)),
        new("hexpiretime", -5, FastRead, OneKey, $"key {Fields}", "Returns the expiry of fields in seconds since 1970.",
            (ref call) => Show(ref call, KeyOptions.Absolute | KeyOptions.Seconds)),
        new("hpexpiretime", -5, FastRead, OneKey, $"key {Fields}", "Returns the expiry of fields in milliseconds since 1970.",
            (ref call) => Show(ref call, KeyOptions.Absolute)),
        new("hpersist", -5, FastWrite, OneKey, $"key {Fields}", "Removes the expiry of fields.", Persist),
        new("hgetdel", -5, FastWrite | Removes, OneKey, $"key {Fields}", "Returns the values of fields and deletes them.", GetDelete),
        new("hgetex", -5, FastWrite, OneKey, $"key [{ExpiryTimes.Syntax} | PERSIST] {Fields}",
            "Returns the values of fields and sets or removes their expiry.", GetExpire),
        new("hsetex", -6, FastWrite, OneKey,
            $"key [NX | XX] [FNX | FXX] [{ExpiryTimes.Syntax} | KEEPTTL] FIELDS numfields field value [field value ...]",
            "Sets fields, with an optional expiry and condition.", Set),
    ];

    private static void Expire(ref CommandCall call, ExpiryUnit unit)
    {
        var given = new FieldArguments(call, from: 3);
        var expire = given.OptionsEnd < call.Count ? RequestCommands.WithExpireOptions(default, call.Arguments, given.OptionsEnd) : default;
        if (!(expire.Error is null || call.Fail(expire.Error)) || !given.TryCount(ref call)) return;
        if (!FieldArguments.TryTime(ref call, 2, unit, out long at) || !call.TryOpen(1, KeyType.Hash, out var hash)) return;
        long changed = 0;
        call.Reply.ArrayHeader(call.Count - given.First);
        for (int i = given.First; i < call.Count; i++)
        {
            if (!hash.Table.Contains(call[i])) call.Reply.Integer(NoField);
            else if (!ExpiryTimes.Allows(expire.Options, hash.Expiries.Of(call[i]), at)) call.Reply.Integer(Unmet);
            else
            {
                hash.Expiries.Set(call[i], at);
                changed++;
                call.Reply.Integer(HasCome(call, at) ? Deleted : Changed);
            }
        }

        Notify(call, at, changed);
    }

    private static void Show(ref CommandCall call, KeyOptions form)
    {
        if (!TryBegin(ref call, out var hash, out int first, countError: "ERR syntax error"u8)) return;
        for (int i = first; i < call.Count; i++)
            call.Reply.Integer(hash.Table.Contains(call[i]) ? ExpiryTimes.Show(call.Keys, hash.Expiries.Of(call[i]), form) : NoField);
    }

    private static void Persist(ref CommandCall call)
    {
        if (!TryBegin(ref call, out var hash, out int first)) return;
        long before = hash.Expiries.Stored;
        for (int i = first; i < call.Count; i++)
        {
            int outcome = !hash.Table.Contains(call[i]) ? NoField : hash.Expiries.Of(call[i]) == 0 ? NoExpiry : Changed;
            if (outcome == Changed) hash.Expiries.Set(call[i], at: 0);
            call.Reply.Integer(outcome);
        }

        Notify(call, at: 0, before - hash.Expiries.Stored);
    }

    private static void GetDelete(ref CommandCall call)
    {
        if (!TryBegin(ref call, out var hash, out int first)) return;
        bool hasRemoved = false;
        for (int i = first; i < call.Count; i++) hasRemoved |= HashCommands.ReplyValue(ref call, hash, i) && hash.Table.Remove(call[i]);
        if (hasRemoved) call.Keys.Notify(KeyEvent.Hash, "hdel"u8, call[1]);
    }

    private static void GetExpire(ref CommandCall call)
    {
        var given = new FieldArguments(call, from: 2);
        if (!given.TryOptions(ref call, sets: false) || !call.TryOpen(1, KeyType.Hash, out var hash)) return;
        if (!given.TryTime(ref call, out long at)) return;
        long changed = 0;
        call.Reply.ArrayHeader(call.Count - given.First);
        for (int i = given.First; i < call.Count; i++)
        {
            if (!HashCommands.ReplyValue(ref call, hash, i) || (given.HasKeyword ? hash.Expiries.Of(call[i]) : at) == 0) continue;
            hash.Expiries.Set(call[i], at);
            changed++;
        }

        Notify(call, at, changed);
    }

    private static void Set(ref CommandCall call)
    {
        var given = new FieldArguments(call, from: 2);
        if (!given.TryOptions(ref call, sets: true) || !call.TryOpen(1, KeyType.Hash, out var hash)) return;
        bool isMet = given.KeyMustExist != hash.IsEmpty;
        long at = 0;
        if (isMet && !given.TryTime(ref call, out at)) return;
        for (int i = given.First; isMet && given.FieldsMustExist is { } wanted && i < call.Count; i += 2)
            isMet = hash.Table.Contains(call[i]) == wanted;
        call.Reply.Integer(isMet ? 1 : 0);
        if (!isMet) return;

        for (int i = given.First; i < call.Count; i += 2)
        {
            hash.Table.Set(call[i], call[i + 1]);
            if (!given.HasKeyword) hash.Expiries.Set(call[i], at);
        }

        call.Keys.Notify(KeyEvent.Hash, "hset"u8, call[1]);
        if (at != 0) call.Keys.Notify(KeyEvent.Hash, "hexpire"u8, call[1]);
        if (HasCome(call, at)) Notify(call, at, (call.Count - given.First) / 2);
        if (hash is { IsEmpty: true, Existed: false }) call.Keys.Notify(KeyEvent.Generic, "del"u8, call[1]);
    }

    /// <summary>For a command without options. Writes the header of its reply.</summary>
    private static bool TryBegin(ref CommandCall call, out Collection hash, out int first, scoped ReadOnlySpan<byte> countError = default)
    {
        var given = new FieldArguments(call, from: 2);
        (hash, first) = (null!, given.First);
        if (given.OptionsEnd > 2) return call.FailSyntax();
        if (!given.TryCount(ref call, error: countError) || !call.TryOpen(1, KeyType.Hash, out hash)) return false;
        call.Reply.ArrayHeader(call.Count - first);
        return true;
    }

    private static bool HasCome(in CommandCall call, long at) => at != 0 && at <= call.Keys.Staged.ClusterTime;

    /// <summary>That many fields were given this time.</summary>
    private static void Notify(in CommandCall call, long at, long fields)
    {
        if (fields == 0) return;
        if (HasCome(call, at)) call.Keys.Staged.NoteExpiredFields(fields);
        call.Keys.Notify(KeyEvent.Hash, at == 0 ? "hpersist"u8 : HasCome(call, at) ? "hexpired"u8 : "hexpire"u8, call[1]);
    }
}
