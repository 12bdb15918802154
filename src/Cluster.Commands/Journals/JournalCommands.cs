using static Cluster.Commands.Table.KeyPositions;
using static Cluster.Commands.Journals.PartitionState;

namespace Cluster.Commands.Journals;

/// <summary>
/// The server's side of the replicated Akka.Persistence plugin (docs/design/journal.md). A key names a partition, whose data lies in system
/// keys of that key's shard. Every command may be repeated.
/// </summary>
internal static class JournalCommands
{
    /// <summary>No record may hold both system keys and others.</summary>
    private const CommandTraits Alone = CommandTraits.NoMulti | CommandTraits.NoScript;

    private const CommandTraits Reads = CommandTraits.ReadOnly | Alone, Writes = CommandTraits.Write | Alone;

    private const CommandTraits Administers = Writes | CommandTraits.Dangerous;

    private static readonly DataCommand[] Upkeep =
    [
        Of("journal.trim", 4, Writes | CommandTraits.Removes, OneKey, "key id last", "Hides events, and deletes the oldest of them.",
            Changing(EventChanges.Trim)),
        Of("journal.state", 2, Reads, OneKey, "key", "Returns the state of a migration or drop.", Get),
        Of("journal.claim", 4, Administers | CommandTraits.Removes, OneKey, "key old new", "Replaces that state.", Claim),
        Of("journal.import", -8, Administers, OneKey, "key claim id time number count word [word ...]", "Sets events with their times.",
            Changing(EventChanges.Import, claimAt: 2)),
        Of("journal.amend", -9, Administers | CommandTraits.Removes, OneKey,
            "key <OLDEST | HIGHEST | KEEP | DROP> seen [token] id time number count word [word ...]",
            "Sets or removes events of a persistence id, if it is unchanged.", Changing(EventChanges.Amend)),
        Of("journal.savenx", 10, Administers, OneKey, "key id number token timestamp part parts bytes highest",
            "Stores a part of a snapshot, unless its number has one.", Changing(SnapshotCommands.SaveIfMissing)),
        Of("journal.forget", 5, Administers, OneKey, "key id time claim", "Removes a persistence id that has no events.",
            Changing(EventChanges.Forget, claimAt: 4)),
        Of("journal.peek", 3, Reads, OneKey, "key series", "Returns the highest number, also during a migration.", SeriesReads.Peek),
        Of("journal.partitions", -3, Reads | CommandTraits.Dangerous, new(2, -1), "cursor key [key ...]",
            "Scans a shard for the partitions that the user may read.", JournalScans.Partitions),
        Of("journal.snapshots", -3, Reads, new(2, -1), "cursor key [key ...]", "Scans for persistence ids with snapshots.",
            JournalScans.Snapshots),
        Of("journal.erase", -3, Administers | CommandTraits.Removes, new(2, -1), "cursor key [key ...]",
            "Deletes some keys of partitions that are being dropped.", JournalScans.Erase),
    ];

    public static readonly DataCommand[] All =
    [
        Of("journal.append", -4, Writes, OneKey, "key time write [write ...]", "Appends events, unless their writer is stale.",
            Changing(EventChanges.Append)),
        Of("journal.delete", -4, Writes, OneKey, "key id last [claim]", "Deletes the oldest events of a persistence id.",
            Changing(EventChanges.Delete, claimAt: 4)),
        Of("journal.read", -5, Reads, OneKey, "key series first last [REACHED]", "Returns a page of events or persistence ids.",
            UnlessDropping(SeriesReads.Read)),
        Of("journal.last", -3, Reads, new(2, -1), "series key [key ...]", "Returns the highest numbers of a series.", SeriesReads.Last),
        Of("journal.close", -4, Writes, new(3, -1), "series time key [key ...]", "Makes all later events get a higher time.",
            SeriesReads.Close),
        Of("journal.wait", -6, Reads | CommandTraits.Blocking, Counted(3), "timeout series numkeys key [key ...] last [last ...]",
            "Waits until a series grows.", SeriesReads.Wait),
        Of("journal.save", -9, Writes, OneKey, "key id number token timestamp part parts bytes [claim]", "Stores a part of a snapshot.",
            Changing(SnapshotCommands.Save, claimAt: 9)),
        Of("journal.list", 4, Reads, OneKey, "key id last", "Lists the newest snapshots up to a number.",
            UnlessDropping(SnapshotCommands.List)),
        Of("journal.load", 5, Reads, OneKey, "key id token part", "Returns a part of a snapshot.", SnapshotCommands.Load),
        Of("journal.drop", -5, Writes, OneKey, "key id number token [claim]", "Deletes a snapshot.",
            Changing(SnapshotCommands.Drop, claimAt: 5)),
        Of("journal.lease", 5, Writes, OneKey, "key name holder milliseconds", "Takes or renews a lease; 0 releases it.", Lease),
        Of("journal.shard", 2, Reads, OneKey, "key", "Returns the shard of a partition.", Shard),
        .. Upkeep,
    ];

    /// <summary>Its reply has keys that no argument names, so the shard needs the caller's permissions.</summary>
    public static bool FindsKeys(DataCommand command) => command is { Group: CommandGroup.Journal, Name: "journal.partitions" };

    /// <summary>A move places a partition's keys by its name in database 0, so no other database may have one.</summary>
    private static DataCommand Of(
        string name, int arity, CommandTraits traits, KeyPositions keys, string arguments, string summary, DataHandler run) =>
        new(name, arity, traits, keys, arguments, summary, (ref call) =>
        {
            if (call.Keys.Staged.Database == 0) run(ref call);
            else call.Fail("ERR journals are in database 0"u8);
        });

    /// <summary>C45. Replies with 0 if another holder has the lease.</summary>
    private static void Lease(ref CommandCall call)
    {
        var staged = call.Keys.Staged;
        long micros = 1000 * call.Number(4, most: int.MaxValue);
        var key = JournalKeys.Of(call[1], JournalKeys.Lease, call[2], call.Keys.Scratch);
        var value = call.Keys.ReadString(key);
        int at = 0;
        long until = value.Length == 0 ? 0 : Varint.Read(value.Span, ref at);
        bool isTaken = until > staged.ClusterTime && !value.Span[at..].SequenceEqual(call[3]);
        call.Reply.Integer(isTaken ? 0 : 1);
        if (isTaken) return;
        if (micros > 0)
        {
            value.Clear();
            value.AppendVarint(Math.Max(until, staged.ClusterTime + micros));
            value.Append(call[3]);
            staged.Put(key, value.Span);
        }
        else if (until > 0) staged.Delete(key);
    }

    private static void Shard(ref CommandCall call) => call.Reply.Integer(call.Keys.Staged.Shard);
}
