using System.Collections;

namespace Cluster.Node.Import.Target;

/// <summary>One ordered series of changes, such as those of one master. It has a cell in every shard. One thread.</summary>
internal sealed class Lane : IDisposable
{
    private const string TemporaryPrefix = "cluster-import:";

    /// <summary>For the batches that all lanes fill.</summary>
    private const int MemoryBytes = 8 << 20;

    private readonly int _cell;

    public Lane(ImportClaim claim, int cell, int lanes = 1)
    {
        (Claim, _cell, Reader) = (claim, cell, new ClusterReader(claim.Cluster));
        int bytes = Math.Clamp(MemoryBytes / lanes / claim.Shards.Length, 4 << 10, 512 << 10);
        Shards = [.. claim.Shards.Select(shard => new BatchWriter<SourcePosition>(claim.Cluster, shard, claim.Token, cell, bytes))];
    }

    public ImportClaim Claim { get; }

    public ClusterReader Reader { get; }

    public BatchWriter<SourcePosition>[] Shards { get; }

    public long Counted => Shards.Sum(shard => shard.Counted);

    public BatchWriter<SourcePosition> ShardOf(int database, ReadOnlySpan<byte> key) => Shards[Claim.Map.ShardOf(database, key)];

    /// <summary>It is the same in every run, so a repeated import replaces what an interrupted one has left.</summary>
    public byte[] TemporaryNameIn(BatchWriter<SourcePosition> shard, int number) =>
        [.. RespChannel.BytesOf($"{TemporaryPrefix}{_cell}:{number}:"), .. Claim.Shards[Array.IndexOf(Shards, shard)].Tag];

    /// <summary>Before a copy. The positions of an earlier one go with each shard's next batch.</summary>
    public void ForgetPositions() => Array.ForEach(Shards, shard => shard.Note = default);

    /// <summary>Waits until all steps are committed.</summary>
    public void Drain()
    {
        foreach (var shard in Shards) shard.Send();
        foreach (var shard in Shards) shard.Wait();
    }

    /// <summary>Drains, and stores the position also in the shards that the last commands have not touched.</summary>
    public void Save(SourcePosition position)
    {
        foreach (var shard in Shards)
        {
            if (shard.Note == position || shard.Note.Offset > position.Offset) continue;
            shard.Note = position;
            shard.Cut();
        }

        Drain();
    }

    /// <summary>Deletes key by key: FLUSHDB would not be fenced, and could take the positions with it.</summary>
    /// <param name="slots">Null for all.</param>
    public void Clear(int database, BitArray? slots = null)
    {
        byte[] temporary = RespChannel.BytesOf(TemporaryPrefix);
        foreach (var names in Reader.Scan(database))
        {
            if (slots is not null) names.RemoveAll(name => !slots[HashSlot.Of(name)] || name.AsSpan().StartsWith(temporary));
            RunForEach(names, StepOptions.None, database, "DEL");
        }
    }

    /// <summary>Lets the database's keys and fields expire (<see cref="HeldExpiry"/>).</summary>
    public void Release(int database)
    {
        foreach (var names in Reader.Scan(database))
        {
            for (long before = -1; before != Counted;)
            {
                before = Counted;
                RunForEach(names, StepOptions.Releases, database, "PERSIST");
            }
        }
    }

    public void Dispose()
    {
        foreach (var shard in Shards) shard.Dispose();
        Reader.Dispose();
    }

    public void RunForEach(List<byte[]> names, StepOptions options, int database, string command)
    {
        foreach (byte[] name in names)
        {
            var shard = ShardOf(database, name);
            shard.Add(options, database, command, name);
            shard.Cut();
        }

        Drain();
    }
}
