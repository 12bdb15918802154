using Cluster.Shards.Execution.Staging;
using Cluster.Storage.Keys.Expiry;
using Cluster.Storage.Time;

namespace Cluster.Actors.Shards;

/// <summary>Reads collections from a store on which no replica runs.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class OfflineDump(ShardStore store, int database = 0)
{
    private readonly HybridClock _clock = new(TimeProvider.System);

    public ShardStore Store => store;

    private StagedKeys Keys => field ??= new StagedKeys(store, _clock);

    /// <summary>As <see cref="DumpWriter.Write"/>, also for an expired key. The result is valid until the next call. Blocks.</summary>
    public ReadOnlySpan<byte> Write(scoped ReadOnlySpan<byte> key, DumpPartHandler earlierParts)
    {
        Reopen();
        return DumpWriter.Write(Keys.Keyspace, key, earlierParts);
    }

    /// <summary>Runs a command that only reads, and returns its reply in RESP2. Blocks.</summary>
    internal byte[] Read(byte[][] words)
    {
        Reopen();
        var (command, reply) = (new ArgumentList(), new ReplyBuffer(Keys.Keyspace));
        foreach (byte[] word in words) command.Add(word);
        CommandCall.Run(DataCommands.Find(words[0])!, command.Arguments, Keys.Keyspace, protocol: 2, reply);
        return reply.Span.ToArray();
    }

    /// <summary>The µs that the key itself had left at the restored moment, or 0, and whether its fields have times too.</summary>
    internal (long TimeToLive, bool HasFieldTimes) ExpiryOf(ReadOnlySpan<byte> key)
    {
        Reopen();
        var stored = Keys.Find(key);
        return (HeldExpiry.LeftOf(Keys.Keyspace.ExpiryOf(key, stored), store.RestoredMoment), KeyTags.HasFieldExpiry(stored.Tag));
    }

    /// <summary>The restored moment passes for now, so that fields keep the time that they had left.</summary>
    private void Reopen()
    {
        if (store.RestoredMoment > 0) _clock.Set(_clock.Offset, new ClockLeaps(0, _clock.MachineWall - store.RestoredMoment));
        Keys.Close();
        Keys.Open(KeyView.Frozen, shard: 0, store.RestoredMoment);
        Keys.Database = database;
    }
}
