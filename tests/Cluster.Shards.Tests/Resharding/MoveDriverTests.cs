using Akka.Event;
using Cluster.Actors.Shards;
using Cluster.Commands.Placement;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Resharding;
using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Operations;
using Xunit;

namespace Cluster.Shards.Tests.Resharding;

public sealed class MoveDriverTests
{
    [Fact]
    public async Task A_driver_does_not_repeat_the_beginning_of_an_attempt_once_its_node_is_deposed()
    {
        var router = new ShardRouter(1, new ShardSettings(), TimeProvider.System);
        var layout = new ShardLayout(router.Map.WithMoveTo([KeyRange.Initial(0, 2), KeyRange.Initial(1, 2)]));
        var (client, queue, requests) = (new MoveClient(router, TimeProvider.System, static next => next()), router.QueueOf(0), 0);
        queue.Attach(() =>
        {
            queue.BeginDrain();
            while (queue.TryTake(out var batch))
            {
                if (++requests > 1) client.Stop();
                batch.Reject("TRYAGAIN no leader"u8);
            }
        });
        var driver = new MoveDriver(
            client, layout.Map, () => layout, leads: () => requests == 0, MoveSettings.Default, new ShardLogger(NoLogger.Instance, 0));
        await Assert.ThrowsAsync<OperationCanceledException>(driver.RunAsync);
        Assert.Equal(1, requests);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_deposed_driver_cancels_its_move_only_while_no_other_attempt_has_begun(bool isReplaced)
    {
        var router = new ShardRouter(1, new ShardSettings(), TimeProvider.System);
        var layout = new ShardLayout(router.Map.WithMoveTo([KeyRange.Initial(0, 2), KeyRange.Initial(1, 2)]));
        var (client, queue, requests) = (new MoveClient(router, TimeProvider.System, static next => next()), router.QueueOf(0), 0);
        queue.Attach(() =>
        {
            queue.BeginDrain();
            while (queue.TryTake(out var batch))
            {
                var mark = new MoveMark(MovePhase.Moving, Move: 1, Attempt: ++requests > 2 && isReplaced ? 9 : 5);
                if (requests == 2) batch.Replies.SetError(0, "ERR the value is gone");
                else new MoveReply(mark, 0, 0).SetIn(batch);
                batch.Complete();
            }
        });
        string? recorded = null;
        var driver = new MoveDriver(
            client, layout.Map, () => layout, leads: () => requests == 0, MoveSettings.Default, new ShardLogger(NoLogger.Instance, 0))
        {
            RecordReason = reason => Task.FromResult(recorded = reason),
        };

        await Assert.ThrowsAsync<OperationCanceledException>(driver.RunAsync);

        Assert.Equal(isReplaced ? null : "shard 0 has answered: ERR the value is gone", recorded);
    }

    [Fact]
    public async Task A_resumed_copy_replays_from_the_positions_that_the_first_child_has_once_it_is_fenced()
    {
        var router = new ShardRouter(3, new ShardSettings(), TimeProvider.System);
        var layout = new ShardLayout(ShardMap.Initial(1).WithMoveTo([KeyRange.Initial(0, 2), KeyRange.Initial(1, 2)]));
        var (client, from) = (new MoveClient(router, TimeProvider.System, static next => next()), 0L);
        foreach (var queue in Enumerable.Range(0, 3).Select(router.QueueOf))
        {
            queue.Attach(() =>
            {
                queue.BeginDrain();
                while (queue.TryTake(out var batch))
                {
                    Answer(batch, MoveRequest.Of(batch));
                    batch.Complete();
                }
            });
        }

        var settings = MoveSettings.Default;
        var copy = new MoveCopy(client, layout.Map, () => layout, settings, new MoveMark(MovePhase.Moving, Move: 1, Attempt: 90));

        await Assert.ThrowsAsync<MoveRefusedException>(() => copy.RunAsync(resumes: true));

        Assert.Equal(20, from);

        void Answer(CommandBatch batch, MoveRequest request)
        {
            if (request.Step == MoveStep.Scan && batch.Shard == 0)
            {
                from = request.Lsn;
                batch.Replies.SetError(0, "ERR enough");
                return;
            }

            // Only a deposed leader, which lacks the fence at LSN 7, still has the positions that another attempt has set back.
            byte[] value = CopyPositions.ValueOf([request.Lsn < 7 ? 50 : 20, 0]);
            var put = new byte[KeyOperationWriter.Length(CopyPositions.Key.Length, value.Length, expiresAt: 0)];
            KeyOperationWriter.Write(put, KeyOperationKind.Put, CopyPositions.Key, value, expiresAt: 0, tag: 0);
            byte[] body = request.Step == MoveStep.Mark ? new byte[12] : [.. BitConverter.GetBytes(put.Length), .. put];
            new MoveReply(request.Mark, Lsn: 7, 0, new CopyCursor(CopyCursor.End), Body: body).SetIn(batch);
        }
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_copy_is_given_up_if_its_parent_may_have_lost_records_during_the_attempt(bool restarts)
    {
        var router = new ShardRouter(3, new ShardSettings(), TimeProvider.System);
        var layout = new ShardLayout(ShardMap.Initial(1).WithMoveTo([KeyRange.Initial(0, 2), KeyRange.Initial(1, 2)]));
        var (begun, history) = (new MoveMark(MovePhase.Moving, Move: 1, Attempt: 90), -1L);
        foreach (var queue in Enumerable.Range(0, 3).Select(router.QueueOf))
        {
            queue.Attach(() =>
            {
                queue.BeginDrain();
                while (queue.TryTake(out var batch))
                {
                    Answer(batch, MoveRequest.Of(batch));
                    batch.Complete();
                }
            });
        }

        var settings = MoveSettings.Default with { Observation = TimeSpan.Zero };
        var client = new MoveClient(router, TimeProvider.System, static next => next());
        var copy = new MoveCopy(client, layout.Map, () => layout, settings, begun);

        var failure = await Record.ExceptionAsync(() => copy.RunAsync(resumes: false));

        if (restarts) Assert.False(Assert.IsType<CopyBrokenException>(failure).KeepsCopy);
        else Assert.Null(failure);

        void Answer(CommandBatch batch, MoveRequest request)
        {
            if (restarts && request.Step == MoveStep.Scan && batch.Shard == 0) history--;
            long number = request.Step == MoveStep.AskArchive ? 1 : request.Step == MoveStep.ReadPositions ? history : 0;
            var (mark, body) = request.Step == MoveStep.Mark ? (request.Mark, new byte[12]) : (begun, new byte[4]);
            new MoveReply(mark, Lsn: 0, number, new CopyCursor(CopyCursor.End), Body: body).SetIn(batch);
        }
    }
}
