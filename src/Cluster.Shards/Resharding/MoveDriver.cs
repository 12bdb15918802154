using System.Buffers.Binary;
using Cluster.Shards.Topology;
using Cluster.Shards.Topology.Moves;
using Cluster.Shards.Wire;
using Cluster.Storage.Errors;

namespace Cluster.Shards.Resharding;

/// <param name="PartBytes">The size of one read from a parent, and of one record of a child.</param>
/// <param name="Observation">An attempt lasts at least this long, so that it sees the commands that it would break.</param>
/// <param name="IdlePause">Between two replays while the driver waits.</param>
internal sealed record MoveSettings(int PartBytes, TimeSpan Observation, TimeSpan IdlePause)
{
    public static MoveSettings Default { get; } = new(512 << 10, TimeSpan.FromSeconds(2), TimeSpan.FromMilliseconds(20));
}

/// <summary>
/// Takes one move to its end, from whatever state an earlier driver has left (docs/design/moves.md). It keeps no state of its own: the
/// first parent's mark is the decision. Two drivers at once only delay each other.
/// </summary>
/// <param name="map">With the move under way.</param>
/// <param name="layout">The newest one of this move. Thread-safe.</param>
/// <param name="leads">Whether the leadership of the first parent that has started this driver still lasts. Thread-safe.</param>
internal sealed class MoveDriver(
    MoveClient client, ShardMap map, Func<ShardLayout> layout, Func<bool> leads, MoveSettings settings, IShardLogger logger)
{
    private const int AttemptsMax = 8;

    private static readonly TimeSpan PauseBetweenAttempts = TimeSpan.FromMilliseconds(200);

    /// <summary>Puts the reason for a cancellation into the topology, before the decision that another driver may find.</summary>
    public Func<string, Task> RecordReason { get; init; } = static _ => Task.CompletedTask;

    public static string Objecting(string what) => CancellationReason.WithRemedy(
        what, "It could get an error after the move: keep its database whole, give such keys a common {tag}, or use --force");

    /// <summary>Returns the reason if the move was cancelled, and null if the children serve.</summary>
    public async Task<string?> RunAsync()
    {
        string reason = "it was cancelled before its driver changed";
        var (attempts, resumes) = (1, true);
        var first = await BeginAttemptAsync().ConfigureAwait(false);
        while (first.Mark is { Phase: MovePhase.Moving or MovePhase.Paused } begun && begun.Move == map.Moves)
        {
            string? refusal = null;
            begun = begun with { Phase = MovePhase.Moving };
            try
            {
                await new MoveCopy(client, map, layout, settings, begun).RunAsync(resumes).ConfigureAwait(false);
                first = await MarkAsync(map.Parents[0], begun with { Phase = MovePhase.Sealed }).ConfigureAwait(false);
                if (first.Mark.Phase is MovePhase.Sealed or MovePhase.Open) break;
            }
            catch (CopyBrokenException broken)
            {
                resumes = broken.KeepsCopy;
                if (attempts++ < AttemptsMax) logger.Info("move {Move} begins its copy again: {Cause}", map.Moves, broken.Message);
                else refusal = $"its copy has broken {AttemptsMax} times: {broken.Message}";
            }
            catch (MoveRefusedException refused)
            {
                refusal = refused.Message;
            }

            // A driver that has been replaced may have met only the effects of that. The repeated mark changes nothing.
            if (refusal is not null && layout().Cancellation.Length == 0
                && (await MarkAsync(map.Parents[0], begun).ConfigureAwait(false)).Mark.Attempt != begun.Attempt)
                refusal = null;
            reason = refusal ?? reason;
            var recording = refusal is null || layout().Cancellation.Length > 0 ? Task.CompletedTask : RecordReason(refusal);

            // Paused parents serve again first. They must wait neither for the meta shard nor for the pause between attempts.
            first = await BeginAttemptAsync().ConfigureAwait(false);
            if (first.Mark.Phase != MovePhase.Moving || first.Mark.Move != map.Moves) continue;
            await MarkAllAsync(map.Parents, first.Mark).ConfigureAwait(false);
            await recording.ConfigureAwait(false);
            if (refusal is null) await client.PauseAsync(PauseBetweenAttempts).ConfigureAwait(false);
            else first = await MarkAsync(map.Parents[0], first.Mark with { Phase = MovePhase.Open }).ConfigureAwait(false);
        }

        if (first.Mark.Move != map.Moves) throw new OperationCanceledException(); // A later move has begun, so this one is over.
        var parents = await Task.WhenAll(map.Parents.Skip(1).Select(parent => MarkAsync(parent, first.Mark))).ConfigureAwait(false);
        if (first.Mark.Phase != MovePhase.Sealed) return layout().Cancellation is { Length: > 0 } ordered ? ordered : reason;
        await OpenChildrenAsync([first, .. parents]).ConfigureAwait(false);
        return null;
    }

    /// <summary>
    /// A new attempt breaks any other driver's copy. A closed or removed replica may never learn of the next leader, so not knowing of one
    /// is not enough. If this node leads again later, it gets a new driver.
    /// </summary>
    private Task<MoveReply> BeginAttemptAsync() => MarkAsync(map.Parents[0], new MoveMark(MovePhase.Moving, map.Moves), beforeTry: () =>
    {
        if (!leads()) throw new OperationCanceledException();
    });

    /// <summary>No child serves before all are ready, so that a restore never needs half a parent.</summary>
    private async Task OpenChildrenAsync(MoveReply[] parents)
    {
        var decided = parents[0].Mark;
        Invariant.Check(Array.TrueForAll(parents, static parent => parent.Mark.Phase == MovePhase.Sealed), "M30: all parents are sealed");
        long horizon = parents.Max(static parent => BinaryPrimitives.ReadInt64LittleEndian(parent.Body.Span));
        var ready = new MoveMark(MovePhase.Ready, decided.Move, decided.Attempt, Horizon: horizon);
        var children = await Task.WhenAll(map.Children.Select(child => MarkAsync(child, ready, SlotsFor(child)))).ConfigureAwait(false);
        Invariant.Check(Array.TrueForAll(children, static child => child.Mark.Phase is not (MovePhase.None or MovePhase.Filling)),
            "M30: all children have the sealed copy");
        await MarkAllAsync(map.Children, ready with { Phase = MovePhase.Open }).ConfigureAwait(false);

        byte[] SlotsFor(int child)
        {
            using var to = new WireWriter();
            foreach (int parent in map.ParentsOf(child)) to.Bytes(parents[map.Parents.IndexOf(parent)].Body.Span[sizeof(long)..]);
            return to.ToArray();
        }
    }

    private Task<MoveReply[]> MarkAllAsync(IEnumerable<int> shards, MoveMark mark) =>
        Task.WhenAll(shards.Select(shard => MarkAsync(shard, mark)));

    /// <summary>Waits out a disk that takes no write at all: there is no other way to end the move.</summary>
    private async Task<MoveReply> MarkAsync(int shard, MoveMark mark, byte[]? body = null, Action? beforeTry = null)
    {
        for (bool isLogged = false; ; isLogged = true)
        {
            try
            {
                return await client.AskAsync(shard, new MoveRequest(MoveStep.Mark, mark, Body: body), beforeTry).ConfigureAwait(false);
            }
            catch (MoveRefusedException refused)
            {
                if (!isLogged) logger.Warning("move {Move} waits: {Cause}", map.Moves, refused.Message);
                await client.PauseAsync(PauseBetweenAttempts).ConfigureAwait(false);
            }
        }
    }
}
