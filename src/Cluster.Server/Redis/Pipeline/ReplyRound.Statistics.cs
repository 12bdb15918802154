using System.Diagnostics;
using System.Runtime.InteropServices;
using Cluster.Server.Redis.Diagnostics;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Host.Status;

namespace Cluster.Server.Redis.Pipeline;

// What INFO, SLOWLOG and LATENCY learn from a round, and whether the client wants its replies.
internal sealed partial class ReplyRound
{
    /// <summary>The commands that ran, each with the index of its plan.</summary>
    private readonly List<(CommandSpec Spec, int Plan)> _executed = [];

    private readonly CommandSample _sample = new();
    private bool _mayBlock;
    private long _clockStart;

    /// <summary>CLIENT REPLY has turned the replies off. The commands run all the same.</summary>
    public bool IsMuted { get; set; }

    /// <summary>The reply to a last command that turns the replies on again. A muted round sends only this.</summary>
    public string? UnmutingReply { get; set; }

    /// <summary>From the submission to <see cref="StopClock"/>.</summary>
    public TimeSpan Duration { get; private set; }

    public void StopClock() => Duration = Stopwatch.GetElapsedTime(_clockStart);

    /// <summary>Called before the command's handler.</summary>
    public void Executes(CommandSpec spec, CommandArguments arguments)
    {
        _executed.Add((spec, _plans.Count));
        _mayBlock |= (spec.Traits & CommandTraits.Blocking) != 0;
        _sample.Offer(spec, arguments);
    }

    /// <summary>Before the submission. A write that may wait for a key is not traced: that is not slowness.</summary>
    public void SampleWrites(RespServices services)
    {
        if (services.TraceOneIn == 0 || !WriteTrace.IsWanted) return;
        for (int i = 0; i < _batches.Count; i++)
        {
            if (_batches[i] is not { HasWrite: true, IsAdministrative: false, Blocked: null } batch) continue;
            if (Random.Shared.Next(services.TraceOneIn) != 0) continue;
            string operation = _executed is [var only] ? only.Spec.Name.ToUpperInvariant() : "PIPELINE";
            bool travels = services.Topology.Level >= FeatureLevels.PeerRequests;
            batch.Trace = WriteTrace.Begin(operation, _shards[i], batch.Count, services.NodeId, travels);
        }
    }

    /// <summary>The commands of a complete round share its duration. Waiting in a blocking command is not slowness.</summary>
    public void Report(RespServices services, ClientSession session)
    {
        long micros = _mayBlock ? 0 : Duration.Ticks / TimeSpan.TicksPerMicrosecond;
        long share = micros / _plans.Count;
        int bucket = services.Latency.HasHistograms ? LatencyHistograms.BucketOf(micros) : -1;
        var executed = CollectionsMarshal.AsSpan(_executed);
        for (int plan = 0, next = 0; plan < _plans.Count; plan++)
        {
            var error = ErrorOf(_plans[plan]);
            if (!error.IsEmpty) CountError(error, _plans[plan], services, session);
            if (next == executed.Length || executed[next].Plan > plan) continue;
            ref var count = ref session.Counts[executed[next++].Spec];
            count.Micros += share;
            if (bucket >= 0) count.AddToBucket(bucket, 1);
            if (!error.IsEmpty) count.Failed++;
        }

        services.SlowLog.Record(micros, _mayBlock ? null : _clockStart, _sample, session);
        services.Latency.Record(micros / 1000);
    }

    /// <summary>The router counts the commands that it refuses itself as needing several shards.</summary>
    private void CountError(ReadOnlySpan<byte> error, Plan plan, RespServices services, ClientSession session)
    {
        services.Errors.Count(error);
        if (OnlyPartOf(plan) is not var (at, index) || !_batches[at].IsRefused(index) || !CrossShardReport.IsRefusal(error)) return;
        if (_batches[at][index].Kind is CommandKind.Call or CommandKind.Transaction && CommandHome.NameOf(_batches[at], index) is { } name)
            services.CrossShard.Count(name, _router!.Map)?.Invoke(session, CommandHome.SampleOf(_batches[at], index, _router.Map));
    }

    private Part? OnlyPartOf(Plan plan) => plan switch
    {
        { Kind: PlanKind.Single } => new Part(plan.From, plan.Count),
        { Kind: PlanKind.Nested, From: >= 0 } => _parts[plan.From],
        _ => null,
    };

    private void ClearStatistics()
    {
        _executed.Clear();
        _sample.Clear();
        (_mayBlock, IsMuted, UnmutingReply) = (false, false, null);
    }

    /// <summary>The reply without its '-' if it is the error of the node or of one shard. Otherwise it is empty.</summary>
    private ReadOnlySpan<byte> ErrorOf(Plan plan)
    {
        var resp = plan.Kind == PlanKind.Local ? _local.WrittenSpan.Slice(plan.From, plan.Count) : default;
        if (OnlyPartOf(plan) is var (batch, index))
        {
            var kind = _batches[batch].ReplyTo(index).Kind;
            if (kind == ReplyKind.Error) return _batches[batch].ReplyBytes(index);
            if (kind == ReplyKind.Resp) resp = _batches[batch].ReplyBytes(index);
        }

        return resp is [(byte)'-', .. var error] ? error : default;
    }
}
