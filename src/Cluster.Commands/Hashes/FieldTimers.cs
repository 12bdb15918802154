using Cluster.Commands.Collections;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Spaces;

namespace Cluster.Commands.Hashes;

/// <summary>A timer is a page with an expiry time and the name of its collection. By it a leader finds expired fields and trash.</summary>
internal static class FieldTimers
{
    /// <summary>Only a leader's sweep sends it. It counts as a read, like any command that only removes what has expired.</summary>
    public static readonly DataCommand Sweep = new(
        "sweepfields", 3, CommandTraits.NoScript, KeyPositions.NoKey, "timer bytes", "Removes expired fields, or trash.", RemoveExpired);

    /// <summary>The name gets the header of its space, so it stays right when databases are swapped.</summary>
    public static void Put(Keyspace keys, PageKey timer, ReadOnlySpan<byte> key, long at) =>
        keys.Staged.Put(timer.Span, SpaceKeys.HasHeader(key) ? key : keys.Staged.NameIn(keys.Staged.Database, key, keys.Scratch), 0, at);

    /// <summary>Opens the timer's collection. A timer that has outlived it, as under a garbage marker, is deleted instead.</summary>
    public static Collection? Open(Keyspace keys, ReadOnlySpan<byte> timer)
    {
        // Since the sweep saw it, the timer may have been freed, and its number given to a page with data.
        if (keys.Find(timer).ExpiresAt == 0 || keys.ReadString(timer).Span is not { IsEmpty: false } key) return null;
        var owner = keys.Find(key).Type is not KeyType.String and var type ? keys.Open(key, type) : null;
        if (owner is not null && (owner.Expiries.HasTimer(timer) || owner.Trash.HasTimer(timer))) return owner;
        if (keys.Find(timer).Exists) keys.Staged.Delete(timer);
        return null;
    }

    private static void RemoveExpired(ref CommandCall call)
    {
        if (!call.TryInteger(2, out long bytes)) return;
        var owner = Open(call.Keys, call[1]);
        owner?.Expiries.RemoveHidden(bytes);
        owner?.Trash.Free(bytes);
        call.Reply.Ok();
    }
}
