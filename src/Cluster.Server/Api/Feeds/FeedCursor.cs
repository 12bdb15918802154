using System.Buffers.Binary;
using System.Buffers.Text;
using System.IO.Hashing;
using System.Text;
using Cluster.Commands.Execution;
using Cluster.Commands.Placement;
using Cluster.Commands.Protocol;
using Cluster.Shards.Slots.Changes;
using Cluster.Shards.Topology.Bootstrap;

namespace Cluster.Server.Api.Feeds;

/// <summary>
/// How far a consumer has come in all shards (docs/formats/notes.md#cursors).
/// Invariants:
/// U1 A shard is listed only after all its parents have ended.
/// U2 An ended shard stays until its children are listed and its parents are not. So no shard begins twice.
/// U3 The consumer has finished every ancestor of a listed shard.
/// </summary>
/// <param name="home">For a slot that follows a database or bucket, its hash slot. Only the shards that have had it count.</param>
internal sealed class FeedCursor(ClusterLineage lineage, string slot, int? home = null)
{
    private const byte Version = 1, VersionWithHome = 2;
    private const int HistoryBytes = 8, SlotBytes = 4, ChecksumBytes = 4, HeaderBytes = 1 + HistoryBytes + SlotBytes;

    private readonly byte[] _header =
    [
        home is null ? Version : VersionWithHome, .. lineage.Digest(), .. Crc32.Hash(Encoding.UTF8.GetBytes(slot)),
        .. home is { } number ? [(byte)number, (byte)(number >> 8)] : (byte[])[],
    ];

    public int? Home => home;

    public SortedDictionary<int, FeedPosition> Positions { get; } = [];

    public bool IsCopying => Positions.Values.Any(static position => position.Stage < FeedStage.Reading);

    /// <exception cref="FormatException">The text is no cursor, or that of another slot.</exception>
    /// <exception cref="ChangeFeedException">It is of another history, or newer than this node's map.</exception>
    public static FeedCursor Parse(string text, ClusterLineage lineage, string slot, ShardMap map)
    {
        ReadOnlySpan<byte> bytes = Base64Url.IsValid(text) ? Base64Url.DecodeFromChars(text) : [];
        if (bytes.Length <= HeaderBytes + ChecksumBytes || !bytes.EndsWith(Crc32.Hash(bytes[..^ChecksumBytes]))
            || bytes[0] is not (Version or VersionWithHome))
            throw new FormatException("expected a cursor of this feed, whole and unchanged");
        int? home = bytes[0] == Version ? null : BinaryPrimitives.ReadUInt16LittleEndian(bytes[HeaderBytes..]) % HashSlot.Count;
        var cursor = new FeedCursor(lineage, slot, home);
        if (!bytes.StartsWith(cursor._header.AsSpan(..(HeaderBytes - SlotBytes))))
        {
            throw new ChangeFeedException(
                "the cursor is of another cluster, or from before a restore or an unsafe recovery: start again from a copy",
                FeedFailure.OtherHistory);
        }

        if (!bytes.StartsWith(cursor._header)) throw new FormatException($"the cursor is of another slot than '{slot}'");
        cursor.ReadPositions(bytes[..^ChecksumBytes], cursor._header.Length);
        if (cursor.Positions.Count == 0 || (home is not null && cursor.Positions.Values.ToList() is not [{ Stage: < FeedStage.Ended }]))
            throw new FormatException("the cursor is malformed");
        if (cursor.Positions.Keys.Last() >= map.Shards.Length)
            throw new ChangeFeedException("this node does not know all shards of the cursor yet", FeedFailure.Unavailable);
        return cursor.HasAllKeysOf(map) ? cursor : throw new FormatException("expected a cursor of all shards, not the position of one");
    }

    /// <summary>Begins where the slot is in each shard. By U1, a child waits for a parent that has unconfirmed changes.</summary>
    /// <param name="confirmed">The last confirmed record of each shard that has not ended. It has all serving shards.</param>
    public void BeginAt(Dictionary<int, long> confirmed, ShardMap map)
    {
        foreach (int shard in AncestorsOf(map.Serving, map).Concat(map.Serving).Order())
        {
            if (!map.ParentsOf(shard).All(HasEnded)) continue;
            Positions[shard] = confirmed.TryGetValue(shard, out long lsn) ? new(FeedStage.Reading, lsn) : new(FeedStage.Ended);
        }

        ForgetEnded(map);
    }

    /// <summary>A copy of a database or bucket needs nothing of a replaced shard.</summary>
    public void MoveCopyToServingShard(ShardMap map)
    {
        if (home is not { } hashSlot || !IsCopying) return;
        var position = Positions.Values.Single();
        Positions.Clear();
        Positions[map.ShardOf(0, hashSlot)] = position;
    }

    /// <summary>U1: the children of an ended shard that can begin now.</summary>
    public IEnumerable<int> DueAfter(int ended, ShardMap map) => ChildrenOf(ended, map).Where(child => ParentsOf(child, map).All(HasEnded));

    /// <summary>U2. A parent has a lower number than its children.</summary>
    public void ForgetEnded(ShardMap map)
    {
        foreach (int shard in Positions.Where(static one => one.Value.Stage == FeedStage.Ended).Select(static one => one.Key).ToList())
        {
            if (ChildrenOf(shard, map) is [_, ..] children && children.All(Positions.ContainsKey)
                && !ParentsOf(shard, map).Any(Positions.ContainsKey))
                Positions.Remove(shard);
        }
    }

    /// <summary>U3: the running shards of which the consumer needs nothing more, parents first.</summary>
    public IEnumerable<int> Finished(ShardMap map) =>
        AncestorsOf(Positions.Keys, map).Union(Positions.Keys.Where(HasEnded)).Order().Where(map.Runs);

    public override string ToString()
    {
        var bytes = new ByteBuffer();
        bytes.Append(_header);
        foreach (var (shard, position) in Positions)
        {
            bytes.AppendVarint(4 * shard + (int)position.Stage);
            bytes.AppendVarint(position.Lsn);
            bytes.AppendVarint(position.Term);
        }

        bytes.Append(Crc32.Hash(bytes.Span));
        return Base64Url.EncodeToString(bytes.Span);
    }

    private HashSet<int> AncestorsOf(IEnumerable<int> shards, ShardMap map)
    {
        HashSet<int> ancestors = [];
        for (var open = new Stack<int>(shards); open.TryPop(out int shard);)
            foreach (int parent in ParentsOf(shard, map).Where(ancestors.Add)) open.Push(parent);
        return ancestors;
    }

    private int[] ParentsOf(int shard, ShardMap map) => [.. map.ParentsOf(shard).Where(parent => Counts(parent, map))];

    private int[] ChildrenOf(int shard, ShardMap map) => [.. map.ChildrenOf(shard).Where(child => Counts(child, map))];

    private bool Counts(int shard, ShardMap map) => home is not { } hashSlot || map[shard].Keys.Owns(0, hashSlot);

    private bool HasEnded(int shard) => Positions.TryGetValue(shard, out var position) && position.Stage == FeedStage.Ended;

    /// <summary>The positions that /api/changes gave have the form of a cursor, but only one shard.</summary>
    private bool HasAllKeysOf(ShardMap map)
    {
        if (home is not null) return Counts(Positions.Keys.Single(), map);
        HashSet<int> reached = [.. Positions.Keys];
        foreach (int shard in AncestorsOf(map.Serving, map).Concat(map.Serving).Order())
        {
            var parents = map.ParentsOf(shard);
            bool isWaiting = parents.All(reached.Contains) && !parents.All(HasEnded);
            if (isWaiting) reached.Add(shard);
        }

        // This node's map may be older than the cursor.
        reached.UnionWith(AncestorsOf(Positions.Keys, map));
        return map.Serving.All(reached.Contains);
    }

    private void ReadPositions(ReadOnlySpan<byte> bytes, int start)
    {
        try
        {
            for (int at = start; at < bytes.Length;)
            {
                var (shard, stage) = int.DivRem(checked((ushort)Varint.Read(bytes, ref at)), 4);
                Positions.Add(shard, new FeedPosition((FeedStage)stage, Varint.Read(bytes, ref at), Varint.Read(bytes, ref at)));
            }
        }
        catch (Exception e) when (CommandCall.IsFault(e))
        {
            throw new FormatException("the cursor is malformed", e);
        }
    }
}
