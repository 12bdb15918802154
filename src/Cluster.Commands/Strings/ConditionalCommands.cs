using Cluster.Commands.Requests;
using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Table.KeyPositions;

namespace Cluster.Commands.Strings;

/// <summary>Commands that set or delete strings under a condition.</summary>
internal static class ConditionalCommands
{
    public static readonly DataCommand[] All =
    [
        new("msetnx", -3, Write, new KeyPositions(1, -1, 2), "key value [key value ...]", "Sets keys only if none of them exists.", SetNew),
        new("msetex", -4, Write, new KeyPositions(0, 0, 2, CountAt: 1),
            $"numkeys key value [key value ...] [NX | XX] [{ExpiryTimes.Syntax} | KEEPTTL]",
            "Sets keys of one shard atomically, with an optional expiry and condition.", SetExpiring),
        new("delifeq", 3, FastWrite | Removes, OneKey, "key value", "Deletes a key if it has this value.",
            (ref call) => Delete(ref call, new ValueCondition(call[2], wantsEqual: true, isDigest: false))),
        new("delex", -2, FastWrite | Removes, OneKey, $"key [{ValueCondition.Syntax}]", "Deletes a key, depending on its value.", DeleteIf),
        new("digest", 2, FastRead, OneKey, "key", "Returns the XXH3 hash of a value, for IFDEQ and IFDNE.", Digest),
    ];

    private static void SetNew(ref CommandCall call)
    {
        if (call.Count % 2 == 0) call.FailArity();
        else SetAll(ref call, 1, call.Count, new KeyRequest(KeyAction.Set, options: KeyOptions.IfAbsent));
    }

    private static void SetExpiring(ref CommandCall call)
    {
        if (!StrictInteger.TryParse(call[1], out long keys) || keys is < 1 or > int.MaxValue)
        {
            call.Fail("ERR invalid numkeys value or out of range"u8);
            return;
        }

        int end = (int)Math.Min(2 + 2 * keys, call.Count + 1);
        var set = RequestCommands.WithSetOptions(new KeyRequest(KeyAction.Set), call.Arguments, end, "msetex");
        if (end > call.Count || set.HasAny(KeyOptions.ReturnOld) || set.Condition.IsPresent) call.FailSyntax();
        else if (set.Error is not null) call.Fail(set.Error);
        else SetAll(ref call, 2, end, set);
    }

    /// <summary>Sets all pairs or, if NX or XX fails for any key, none.</summary>
    private static void SetAll(ref CommandCall call, int first, int end, scoped KeyRequest set)
    {
        bool isMet = true;
        for (int i = first; isMet && i < end; i += 2)
            isMet = !set.HasAny(call.Keys.Find(call[i]).Exists ? KeyOptions.IfAbsent : KeyOptions.IfPresent);
        set.Options &= ~(KeyOptions.IfAbsent | KeyOptions.IfPresent);
        for (int i = first; isMet && i < end; i += 2) KeyRequests.Run(call.Keys, set with { Key = call[i], Value = call[i + 1] });
        call.Reply.Integer(isMet ? 1 : 0);
    }

    private static void DeleteIf(ref CommandCall call)
    {
        var condition = ValueCondition.At(call.Arguments, 2);
        if (call.Count is not (2 or 4)) call.FailArity();
        else if (call.Count == 2 || call.Keys.Find(call[1]) is not { Exists: true } stored) Delete(ref call, default);
        else if (stored.Type != KeyType.String) call.Fail("ERR Key should be of string type if conditions are specified"u8);
        else if (!condition.IsPresent) call.Fail("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE"u8);
        else Delete(ref call, condition);
    }

    private static void Delete(ref CommandCall call, scoped ValueCondition condition)
    {
        var stored = call.Keys.Find(call[1]);
        if (condition.ErrorFor(stored) is { IsEmpty: false } error) call.Fail(error);
        else if (!condition.IsMet(call.Keys, call[1], stored)) call.Reply.Integer(0);
        else call.Reply.Integer(KeyRequests.Run(call.Keys, new KeyRequest(KeyAction.Delete, call[1])).Number);
    }

    private static void Digest(ref CommandCall call)
    {
        if (!call.TryFindString(1, out var stored)) return;
        if (!stored.Exists) call.Reply.Nil();
        else call.Reply.Bulk(ValueCondition.Digest(call.Keys.ReadString(call[1]).Span, stackalloc byte[ValueCondition.DigestLength]));
    }
}
