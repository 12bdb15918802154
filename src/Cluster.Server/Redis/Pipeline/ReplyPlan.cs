using System.Buffers;
using System.Runtime.InteropServices;
using Cluster.Commands.Protocol;
using Cluster.Server.Redis.Commands;
using Cluster.Shards.Batches;

namespace Cluster.Server.Redis.Pipeline;

internal enum PlanKind : byte
{
    Local,
    Single,
    Sum,
    Count,
    Array,
    AllOk,
    AllSame,
    AnySuccess,
    Joined,
    OkAsInteger,
    Watches,
    Nested,
    Scan,
    Keys,
    RandomKey,
    Replicas,
    LocalAndReplicas,
    Late,
}

/// <summary>
/// Local: a range of the local bytes. Single and OkAsInteger: batch and index. Scan: a part and a step. Nested: a part (or -1) and a
/// nested round. Late: a late command. Else a range of the parts.
/// </summary>
internal readonly record struct PlannedReply(PlanKind Kind, int From, int Count);

/// <summary>One command of one batch of the round.</summary>
internal readonly record struct Part(int Batch, int Index);

internal readonly record struct ScanStep(int Scope, ScanCursor AfterShard, NameFilter Filter);

internal sealed record KeyListing(int Database, byte[] Pattern, int[] Shards, TimeSpan TimeMax, int? Slot, long? Most);

/// <summary>
/// How each reply of a round is made from the replies of the shards and the node's own bytes. The reader writes it down, because one
/// command may have parts in several batches, and those complete in any order.
/// </summary>
internal sealed class ReplyPlan
{
    private const int LocalKeepBytesMax = 64 * 1024;

    private readonly List<PlannedReply> _replies = [];
    private readonly List<Part> _parts = [];
    private ArrayBufferWriter<byte> _local = new(256);
    private int _partsFrom;

    public int Protocol { get; set; } = 2;

    public int Count => _replies.Count;

    public ReadOnlySpan<Part> Parts => CollectionsMarshal.AsSpan(_parts);

    /// <summary>The replies that the node has made itself, and the arguments of late commands.</summary>
    public ReadOnlyMemory<byte> Local => _local.WrittenMemory;

    public List<ScanStep> Scans { get; } = [];

    /// <summary>The commands of each transaction form a round of their own, which a single reply of the shard completes.</summary>
    public List<ReplyRound> Nested { get; } = [];

    public long NestedLocalBytes { get; private set; }

    /// <summary>For a nested round: its transaction has run. Streaming may have freed the reply that says so.</summary>
    public bool HasRun { get; set; }

    public List<WatchedKey> Watches { get; } = [];

    public LateCommands Late { get; } = new();

    /// <summary>It has a late command, perhaps in a transaction.</summary>
    public bool HasLate => Late.Count > 0 || Nested.Exists(static commands => commands.Plan.HasLate);

    public KeyListing? Listing { get; private set; }

    public Func<int, bool>? IsCounted { get; private set; }

    public PlannedReply this[int index] => _replies[index];

    public ReadOnlySpan<byte> LocalOf(PlannedReply reply) => _local.WrittenSpan.Slice(reply.From, reply.Count);

    public void AddLate(LateHandler handler, in LateCall call)
    {
        _replies.Add(new PlannedReply(PlanKind.Late, Late.Count, 0));
        Late.Add(handler, call, _local);
    }

    public void AddKeys(KeyListing listing)
    {
        Listing = listing;
        _replies.Add(new PlannedReply(PlanKind.Keys, 0, 0));
    }

    public void ReplaceLast(ReadOnlySpan<byte> reply)
    {
        _replies[^1] = new PlannedReply(PlanKind.Local, LocalLength, reply.Length);
        _local.Write(reply);
    }

    /// <summary>An idle connection must not keep the room that its largest pipeline needed.</summary>
    public void Clear()
    {
        _replies.Clear();
        _parts.Clear();
        Scans.Clear();
        foreach (var round in Nested) round.ReturnNested();
        Nested.Clear();
        Watches.Clear();
        Late.Clear();
        (Listing, IsCounted, NestedLocalBytes, HasRun) = (null, null, 0, false);
        if (_parts.Capacity > ReplyRound.KeptEntriesMax) _parts.Capacity = 0;
        if (_replies.Capacity > ReplyRound.KeptEntriesMax) _replies.Capacity = 0;
        if (_local.Capacity > LocalKeepBytesMax) _local = new ArrayBufferWriter<byte>(256);
        else _local.ResetWrittenCount();
    }

    public RespOutput BeginLocal() => new(_local, Protocol);

    /// <summary>Begins a reply in a protocol version other than the round's.</summary>
    public RespOutput BeginLocal(int protocol) => new(_local, protocol);

    public int LocalLength => _local.WrittenCount;

    public void EndLocal(int from) => _replies.Add(new PlannedReply(PlanKind.Local, from, _local.WrittenCount - from));

    public void AddSingle(int batch, int index) => _replies.Add(new PlannedReply(PlanKind.Single, batch, index));

    /// <summary>A condition's reply: 1 for ok, 0 for nil.</summary>
    public void AddOkAsInteger(int batch, int index) => _replies.Add(new PlannedReply(PlanKind.OkAsInteger, batch, index));

    public void BeginParts() => _partsFrom = _parts.Count;

    public void AddPart(int batch, int index) => _parts.Add(new Part(batch, index));

    public void EndSum() => EndParts(PlanKind.Sum);

    public void EndArray() => EndParts(PlanKind.Array);

    public void EndAllOk() => EndParts(PlanKind.AllOk);

    /// <summary>The texts of the parts, with commas between them.</summary>
    public void EndJoined() => EndParts(PlanKind.Joined);

    /// <summary>The least of the parts, which count replicas.</summary>
    /// <param name="withLocal">WAITAOF's reply. A leader counts replicas only once the writes are on its own disk.</param>
    public void EndReplicas(bool withLocal) => EndParts(withLocal ? PlanKind.LocalAndReplicas : PlanKind.Replicas);

    /// <param name="isCounted">Chooses the shards of a recount, or null for all.</param>
    public void EndCount(Func<int, bool>? isCounted)
    {
        IsCounted = isCounted;
        EndParts(PlanKind.Count);
    }

    /// <summary>The parts are each shard's count and its random key, in turn.</summary>
    public void EndRandomKey() => EndParts(PlanKind.RandomKey);

    /// <param name="needsAll">Whether it fails if any part fails. Otherwise one success is the reply.</param>
    public void EndSame(bool needsAll) => EndParts(needsAll ? PlanKind.AllSame : PlanKind.AnySuccess);

    /// <param name="afterShard">The cursor for the client if this step finishes the shard.</param>
    public void AddScan(int batch, int index, int scope, ScanCursor afterShard, NameFilter filter)
    {
        _replies.Add(new PlannedReply(PlanKind.Scan, _parts.Count, Scans.Count));
        _parts.Add(new Part(batch, index));
        Scans.Add(new ScanStep(scope, afterShard, filter));
    }

    /// <summary>The watch of the part that was added last.</summary>
    public void AddWatch(WatchedKey watched) => Watches.Add(watched);

    public void EndWatches() => EndParts(PlanKind.Watches);

    /// <summary>Adds the replies of a transaction.</summary>
    /// <param name="transaction">Where the shard's reply will be. Null if it needs no shard.</param>
    public void AddNested(ReplyRound commands, Part? transaction = null)
    {
        Nested.Add(commands);
        NestedLocalBytes += commands.Plan.LocalLength;
        if (transaction is { } part) _parts.Add(part);
        _replies.Add(new PlannedReply(PlanKind.Nested, transaction is null ? -1 : _parts.Count - 1, Nested.Count - 1));
    }

    public static int PartsOf(PlannedReply plan) => plan.Kind switch
    {
        PlanKind.OkAsInteger or PlanKind.Scan => 1,
        PlanKind.Nested => plan.From < 0 ? 0 : 1,
        _ => plan.Count,
    };

    public Part PartOf(PlannedReply plan, int index) =>
        plan.Kind is PlanKind.Single or PlanKind.OkAsInteger ? new Part(plan.From, plan.Count) : _parts[plan.From + index];

    public Part? OnlyPartOf(PlannedReply plan) => plan switch
    {
        { Kind: PlanKind.Single } => new Part(plan.From, plan.Count),
        { Kind: PlanKind.Nested, From: >= 0 } => _parts[plan.From],
        _ => null,
    };

    private void EndParts(PlanKind kind) => _replies.Add(new PlannedReply(kind, _partsFrom, _parts.Count - _partsFrom));
}
