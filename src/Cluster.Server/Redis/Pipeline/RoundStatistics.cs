using System.Diagnostics;
using System.Runtime.InteropServices;
using Cluster.Commands.Protocol;
using Cluster.Commands.Table;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Diagnostics;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Batches.Telemetry;

namespace Cluster.Server.Redis.Pipeline;

/// <summary>
/// What INFO, SLOWLOG, LATENCY and traces learn from a round. The clock is read once for each round, because reading it for each command
/// would cost a pipeline more than its commands.
/// </summary>
internal sealed class RoundStatistics(ReplyRound round)
{
    /// <summary>The commands that ran, each with the index of its reply.</summary>
    private readonly List<(CommandSpec Spec, int Reply)> _executed = [];

    private readonly CommandSample _sample = new();
    private bool _mayBlock;
    private long _clockStart;

    /// <summary>From the submission to <see cref="StopClock"/>.</summary>
    public TimeSpan Duration { get; private set; }

    /// <summary>Null unless exactly one command has run.</summary>
    public CommandSpec? OnlyCommand => _executed is [var only] ? only.Spec : null;

    private ReplyPlan Plan => round.Plan;

    public void Clear()
    {
        _executed.Clear();
        _sample.Clear();
        _mayBlock = false;
    }

    public void StartClock() => _clockStart = Stopwatch.GetTimestamp();

    public void StopClock() => Duration = Stopwatch.GetElapsedTime(_clockStart);

    /// <summary>Called before the command's handler.</summary>
    public void Executes(CommandSpec spec, CommandArguments arguments)
    {
        _executed.Add((spec, Plan.Count));
        _mayBlock |= (spec.Traits & CommandTraits.Blocking) != 0;
        _sample.Offer(spec, arguments);
    }

    /// <summary>Before the submission. A write that may wait for a key is not traced: that is not slowness.</summary>
    public void SampleWrites(RespServices services)
    {
        if (services.Options.TraceOneIn == 0 || !WriteTrace.IsWanted) return;
        for (int i = 0; i < round.Batches; i++)
        {
            if (round.Batch(i) is not { HasWrite: true, IsAdministrative: false, Blocked: null } batch) continue;
            if (Random.Shared.Next(services.Options.TraceOneIn) != 0) continue;
            string operation = OnlyCommand?.Name.ToUpperInvariant() ?? "PIPELINE";
            batch.Trace = WriteTrace.Begin(operation, round.ShardOf(i), batch.Count, services.NodeId);
        }
    }

    /// <summary>The commands of a complete round share its duration. Waiting in a blocking command is not slowness.</summary>
    public void Report(RespServices services, ClientSession session)
    {
        long micros = _mayBlock ? 0 : Duration.Ticks / TimeSpan.TicksPerMicrosecond;
        long share = micros / Plan.Count;
        int bucket = services.Statistics.Latency.HasHistograms ? LatencyHistograms.BucketOf(micros) : -1;
        var executed = CollectionsMarshal.AsSpan(_executed);
        for (int i = 0, next = 0; i < Plan.Count; i++)
        {
            var error = ErrorOf(Plan[i]);
            if (!error.IsEmpty) CountError(error, Plan[i], services, session);
            if (next == executed.Length || executed[next].Reply > i) continue;
            ref var count = ref session.Counts[executed[next++].Spec];
            count.Micros += share;
            if (bucket >= 0) count.AddToBucket(bucket, 1);
            if (!error.IsEmpty) count.Failed++;
        }

        services.Statistics.SlowLog.Record(micros, _mayBlock ? null : _clockStart, _sample, session);
        services.Statistics.Latency.Record(micros / 1000);
    }

    /// <summary>The router counts the commands that it refuses itself as needing several shards.</summary>
    private void CountError(ReadOnlySpan<byte> error, PlannedReply planned, RespServices services, ClientSession session)
    {
        services.Statistics.Errors.Count(error);
        if (Plan.OnlyPartOf(planned) is not var (at, index) || !CrossShardReport.IsRefusal(error)) return;
        var (batch, map) = (round.Batch(at), round.Router?.Map!);
        if (!batch.IsRefused(index) || batch[index].Kind is not (CommandKind.Call or CommandKind.Transaction)) return;
        if (CommandHome.NameOf(batch, index) is { } name)
            services.Statistics.CrossShard.Count(name, map)?.Invoke(session, CommandHome.SampleOf(batch, index, map));
    }

    /// <summary>The reply without its '-' if it is the error of the node or of one shard. Otherwise it is empty.</summary>
    private ReadOnlySpan<byte> ErrorOf(PlannedReply planned)
    {
        var resp = planned.Kind == PlanKind.Local ? Plan.LocalOf(planned) : default;
        if (Plan.OnlyPartOf(planned) is var (batch, index))
        {
            var kind = round.Batch(batch).ReplyTo(index).Kind;
            if (kind == ReplyKind.Error) return round.Batch(batch).ReplyBytes(index);
            if (kind == ReplyKind.Resp) resp = round.Batch(batch).ReplyBytes(index);
        }

        return resp is [(byte)'-', .. var error] ? error : default;
    }
}
