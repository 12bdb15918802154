namespace Cluster.Commands.Journals;

/// <summary>
/// C86: a migration or a drop closes a partition to applications, which therefore never see half of either. The state's first byte says
/// which. A migration sends its whole state with each change, as its claim.
/// </summary>
internal static class PartitionState
{
    public const byte Migrating = (byte)'m', Migrated = (byte)'v', Dropping = (byte)'d';

    /// <summary>Empty for an ordinary partition.</summary>
    public static ReadOnlySpan<byte> Of(Keyspace keys, scoped ReadOnlySpan<byte> partition)
    {
        var key = KeyOf(keys, partition);
        return keys.Find(key).Exists ? keys.ReadStored(key).Span : default;
    }

    public static void Get(ref CommandCall call) => call.Reply.Bulk(Of(call.Keys, call[1]));

    /// <summary>Replies with 1 if the partition has the new state now. No migration gets one that has events of an application.</summary>
    public static void Claim(ref CommandCall call)
    {
        if (call[3] is not ([] or [Migrating or Migrated or Dropping, ..]))
            throw new CommandLimitException("ERR a state is empty, or begins with 'm', 'v' or 'd'");
        var state = Of(call.Keys, call[1]);
        bool isAllowed = state.SequenceEqual(call[2]) || state.SequenceEqual(call[3]);
        if (state.IsEmpty && call[3] is [not Dropping, ..])
            isAllowed &= !call.Keys.Find(JournalKeys.Of(call[1], JournalKeys.Ids, default, call.Keys.Scratch)).Exists;
        call.Reply.Integer(isAllowed ? 1 : 0);
        if (isAllowed && !call[3].IsEmpty) call.Keys.Staged.Put(KeyOf(call.Keys, call[1]), call[3]);
        else if (isAllowed && !state.IsEmpty) call.Keys.Staged.Delete(KeyOf(call.Keys, call[1]));
    }

    /// <summary>An application's first change makes a migrated partition an ordinary one.</summary>
    /// <param name="claimAt">The index of the claim, if the command has that many arguments.</param>
    public static DataHandler Changing(DataHandler run, int claimAt = int.MaxValue) => (ref call) =>
    {
        if (claimAt < call.Count)
        {
            if (call[claimAt] is not [Migrating, ..] || !Of(call.Keys, call[1]).SequenceEqual(call[claimAt]))
                throw new CommandLimitException("ERR another migration or a drop has taken the journal over");
        }
        else if (!RequireOpen(call.Keys, call[1]).IsEmpty) call.Keys.Staged.Delete(KeyOf(call.Keys, call[1]));

        run(ref call);
    };

    /// <summary>For the reads that a migration needs too.</summary>
    public static DataHandler UnlessDropping(DataHandler run) => (ref call) =>
    {
        if (Of(call.Keys, call[1]) is [Dropping, ..]) RequireOpen(call.Keys, call[1]);
        run(ref call);
    };

    public static ReadOnlySpan<byte> RequireOpen(Keyspace keys, scoped ReadOnlySpan<byte> partition) => Of(keys, partition) switch
    {
        [Migrating, ..] => throw new CommandLimitException(
            "ERR the journal's migration is unfinished: stop the old application, and run `cluster journal migrate` to its end"),
        [Dropping, ..] => throw new CommandLimitException("ERR the journal is being dropped: `cluster journal drop` finishes that"),
        var state => state,
    };

    private static ReadOnlySpan<byte> KeyOf(Keyspace keys, scoped ReadOnlySpan<byte> partition) =>
        JournalKeys.Of(partition, JournalKeys.State, default, keys.Scratch);
}
