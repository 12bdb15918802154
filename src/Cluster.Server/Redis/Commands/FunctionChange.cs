using System.Buffers;
using Cluster.Actors.Dispatch;
using Cluster.Commands.Protocol;
using Cluster.Commands.Scripting;
using Cluster.Replication;
using Cluster.Server.Settings;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Threads;

namespace Cluster.Server.Redis.Commands;

/// <summary>
/// FUNCTION LOAD, DELETE, RESTORE and FLUSH. The first shard of database 0 runs the command, and the others read it there
/// (<see cref="SharedCode"/>).
/// </summary>
internal sealed class FunctionChange(ShardRouter shards, WritePolicy policy)
{
    public static bool IsOne(CommandArguments function) => function.Count > 1
        && (function.Is(1, "LOAD"u8) || function.Is(1, "DELETE"u8) || function.Is(1, "FLUSH"u8) || function.Is(1, "RESTORE"u8));

    public static void Begin(CommandRouter router, CommandArguments arguments)
    {
        if (router.IsCollecting)
        {
            router.FailWhole("ERR Command not allowed inside a transaction");
            return;
        }

        var (shards, session, command) = (router.Backend!.Router, router.Session, CommandBatch.Rent());
        foreach (int shard in router.Map.Serving) session.Writes(shard);
        bool mayEcho = router.Services.Identity == Identity.Cluster;
        command.Arguments.AddCall(mayEcho ? Via(router.Services.NodeId, arguments) : arguments, writes: true, router.Round.Protocol);
        router.Round.ArgumentBytes += command.ArgumentBytes;
        var change = new FunctionChange(shards, session.Policy.OrQuorum(shards.VotersOf(router.Map.First)));
        router.Round.EndWithReplyOf(() => change.RunAsync(command));
    }

    private static CommandArguments Via(Guid node, CommandArguments change)
    {
        var words = new ArgumentList();
        words.Add(change[0]);
        words.Add(RecentChanges.Via);
        words.Add(node.ToByteArray());
        for (int i = 1; i < change.Count; i++) words.Add(change[i]);
        return words.Arguments;
    }

    /// <summary>An error such as "already exists" shows an earlier change, so it too is sent only when all shards have that.</summary>
    private async Task<byte[]> RunAsync(CommandBatch command)
    {
        var completion = new Completion();
        (command.Owner, command.Policy, command.Session) = (completion, policy, new ConnectionSession());
        if (shards.QueueOf(shards.Map.First).Submit(command)) await completion.Signal.WaitAsync().ConfigureAwait(false);
        else command.RefuseUnanswered(ShardQueue.FullError);
        byte[] reply = command.ReplyBytes(0).ToArray();
        if (command.ReplyTo(0).Kind == ReplyKind.Error) reply = ErrorOf(reply);
        bool isRefused = command.IsRefused(0);
        command.Release();
        if (isRefused || shards.Map is { Serving.Length: 1, IsMoving: false }) return reply;

        // A quarter more covers clocks of different speeds.
        await Deadline.DelayAsync(SharedCode.Lease * 1.25).ConfigureAwait(false);
        return reply;
    }

    private static byte[] ErrorOf(byte[] text)
    {
        var resp = new ArrayBufferWriter<byte>();
        var output = new RespOutput(resp, protocol: 2);
        output.Error(text);
        output.Flush();
        return resp.WrittenSpan.ToArray();
    }

    private sealed class Completion : IBatchOwner
    {
        public AsyncSignal Signal { get; } = new();

        public void Completed(CommandBatch batch) => Signal.Set();
    }
}
