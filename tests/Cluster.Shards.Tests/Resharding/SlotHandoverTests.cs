using Cluster.Commands.Placement;
using Cluster.Shards.Resharding;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Log;
using Cluster.Storage.Slots;
using Cluster.Storage.Store;
using Cluster.Storage.Threading;
using Xunit;

namespace Cluster.Shards.Tests.Resharding;

public sealed class SlotHandoverTests : IDisposable, ILogListener
{
    private static readonly Term Term = new(1);

    private readonly string _folder = Directory.CreateTempSubdirectory("handover-").FullName;
    private readonly WriterPool _writers = new(1);

    public void Dispose()
    {
        _writers.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>Only an unsafe recovery brings slots back after the check.</summary>
    [Fact]
    public void A_join_of_too_many_slots_is_refused_and_past_that_check_the_child_takes_127()
    {
        ReadOnlyMemory<byte>[] exported = [Export(0), Export(1)];
        Assert.Throws<MoveRefusedException>(() => SlotHandover.CheckRoom(2, exported));

        using var child = Open(2);
        SlotHandover.Import(child, KeyRange.All, Term, timestamp: 1, exported);

        var names = Names(0).Concat(Names(1));
        Assert.Equal(127, names.Count(name => child.ReplicationSlots.Newest.Find(name) is { IsValid: true }));
        Assert.Equal(13, names.Count(name => child.ReplicationSlots.Newest.Find(name) is null));
    }

    void ILogListener.Flushed(Lsn through)
    {
    }

    void ILogListener.FlushFailed(Exception cause)
    {
    }

    private static IEnumerable<string> Names(int shard) => Enumerable.Range(0, 70).Select(number => $"feed-{shard}-{number}");

    private byte[] Export(int shard)
    {
        using var parent = Open(shard);
        parent.AppendSlots(Term, 1, [.. Names(shard).Select(name => SlotOperation.Create(name, ReplicationSlotKind.Consumer))]);
        return SlotHandover.Export(parent);
    }

    private ShardStore Open(int shard) => ShardStore.Open(new ShardStoreOptions
    {
        Hasher = new SipKeyHasher(1, 2),
        Epochs = new EpochDomain(),
        Log = new ShardLogOptions
        {
            Folder = Path.Combine(_folder, $"{shard}"),
            Shard = shard,
            ClusterId = Guid.NewGuid(),
            Environment = StorageEnvironment.ForProcess(_writers),
            Listener = this,
            CreateIfMissing = true,
            SegmentBytes = 1 << 20,
            BufferBytes = 1 << 20,
        },
    });
}
