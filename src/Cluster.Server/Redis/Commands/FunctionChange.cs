using System.Buffers;
using System.Text;
using Cluster.Actors.Dispatch;
using Cluster.Actors.Shards.Core;
using Cluster.Commands.Placement;
using Cluster.Commands.Scripting;
using Cluster.Shards.Batches.Routing;

namespace Cluster.Server.Redis.Commands;

/// <summary>
/// FUNCTION LOAD, DELETE, RESTORE and FLUSH. The first shard of database 0 runs the command, and the others read it there
/// (<see cref="SharedCode"/>). Older releases cannot, so at their feature levels the libraries are then copied to each other shard
/// (docs/design/scripts.md#below-feature-level-8).
/// Invariant: a copy is stored only if it was read after the shard's previous copy was stored. So no shard goes back to older libraries.
/// </summary>
internal sealed class FunctionChange(ShardRouter shards, WritePolicy policy, ITopologyView topology)
{
    /// <summary>Each copy holds all libraries in memory.</summary>
    private static readonly ParallelOptions Copies = new() { MaxDegreeOfParallelism = 4 };

    /// <summary>An attempt fails when that of another change succeeds, so about this many clients may change functions at once.</summary>
    private const int AttemptsMax = 1000;

    public static bool IsOne(CommandArguments function) => function.Count > 1
        && (function.Is(1, "LOAD"u8) || function.Is(1, "DELETE"u8) || function.Is(1, "FLUSH"u8) || function.Is(1, "RESTORE"u8));

    public static void Begin(CommandRouter router, CommandArguments arguments)
    {
        if (!router.TryUse(Feature.DataCommands)) return;
        if (router.IsCollecting)
        {
            router.FailWhole("ERR Command not allowed inside a transaction");
            return;
        }

        var (shards, session, command) = (router.Backend!.Router, router.Session, CommandBatch.Rent());
        foreach (int shard in router.Map.Serving) session.Writes(shard);
        var topology = router.Services.Topology;
        bool mayEcho = topology.Features.Allows(Feature.SharedCode) && router.Services.Identity == Identity.Cluster;
        command.AddCall(mayEcho ? Via(router.Services.NodeId, arguments) : arguments, writes: true, router.Round.Protocol);
        router.Round.ArgumentBytes += command.ArgumentBytes;
        var change = new FunctionChange(shards, session.Policy.OrQuorum(shards.VotersOf(router.Map.First)), topology);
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
        var reply = await AskAsync(shards.Map.First, command, new ConnectionSession()).ConfigureAwait(false);
        if (reply.IsRefused || shards.Map is { Serving.Length: 1, IsMoving: false }) return reply.Resp;
        string? failure = !topology.Features.Allows(Feature.SharedCode) ? await CopyToAllAsync().ConfigureAwait(false) : null;
        // A quarter more covers clocks of different speeds.
        if (topology.Features.Expects(Feature.SharedCode))
            await Deadline.DelayAsync(SharedCode.Lease * 1.25).ConfigureAwait(false);
        return failure is null ? reply.Resp : ErrorOf(Encoding.UTF8.GetBytes(failure));
    }

    /// <summary>Returns the client's error, or null.</summary>
    private async Task<string?> CopyToAllAsync()
    {
        string? failure = null;
        // A copy to a shard that is sealed meanwhile reaches only one of its children.
        for (ShardMap? copied = null; copied?.Stage != shards.Map.Stage;)
        {
            (copied, failure) = (shards.Map, null);
            await Parallel.ForEachAsync(copied.Serving.Remove(copied.First), Copies, async (shard, _) =>
            {
                if (await CopyAsync(shard).ConfigureAwait(false) is { } cause)
                    failure = $"UNKNOWN outcome unknown, shard={shard} term=? lsn=? "
                        + $"(it may lack the change, so repeat the command: {cause})";
            }).ConfigureAwait(false);
        }

        return failure;
    }

    /// <summary>Returns why it failed, or null.</summary>
    private async Task<string?> CopyAsync(int shard)
    {
        var session = new ConnectionSession();
        for (int attempt = 0; attempt < AttemptsMax; attempt++)
        {
            var watch = CommandBatch.Rent();
            watch.Add(CommandKind.Watch, ScriptCommands.CopyGuard);
            var token = await AskAsync(shard, watch, session).ConfigureAwait(false);
            if (token.Error is not null) return token.Error;
            // The watch may have gone to the new first shard, where a copy would undo later changes. The caller goes on with the children.
            if (!shards.Map.Is(shard, ShardLife.Serving)) return null;
            var dump = await AskAsync(shards.Map.First, Function(writes: false, [.. "DUMP"u8]), session).ConfigureAwait(false);
            if (dump.Error is not null) return dump.Error;

            byte[] payload = dump.Bytes[(dump.Bytes.AsSpan().IndexOf((byte)'\n') + 1)..^2];
            var (copy, commands) = (CommandBatch.Rent(), Function(writes: true, [.. "RESTORE"u8], payload, [.. "FLUSH"u8]));
            commands.Add(CommandKind.Set, ScriptCommands.CopyGuard);
            copy.BeginTransaction(watches: 1, writes: true);
            copy.AddWatch(ScriptCommands.CopyGuard, WatchToken.Read(token.Bytes));
            copy.EndTransaction(commands);
            var stored = await AskAsync(shard, copy, session).ConfigureAwait(false);
            if (stored.Kind == ReplyKind.Array)
            {
                commands.ReadReplies(stored.Bytes);
                stored = Answer.Of(commands);
            }

            commands.Release();
            if (stored.Kind != ReplyKind.Nil) return stored.Error;
        }

        return "too many clients change functions at once";
    }

    private static CommandBatch Function(bool writes, params byte[][] words)
    {
        var (arguments, batch) = (new ArgumentList(), CommandBatch.Rent());
        arguments.Add("FUNCTION"u8);
        foreach (byte[] word in words) arguments.Add(word);
        batch.AddCall(arguments.Arguments, writes, protocol: 2);
        return batch;
    }

    private static byte[] ErrorOf(byte[] text)
    {
        var resp = new ArrayBufferWriter<byte>();
        var output = new RespOutput(resp, protocol: 2);
        output.Error(text);
        output.Flush();
        return resp.WrittenSpan.ToArray();
    }

    /// <summary>Submits a batch of one command, and releases it.</summary>
    private async Task<Answer> AskAsync(int shard, CommandBatch batch, ConnectionSession session)
    {
        var completion = new Completion();
        (batch.Owner, batch.Policy, batch.Session) = (completion, policy, session);
        if (shards.QueueOf(shard).Submit(batch)) await completion.Signal.WaitAsync().ConfigureAwait(false);
        else batch.RefuseUnanswered(ShardQueue.FullError);
        var answer = Answer.Of(batch);
        batch.Release();
        return answer;
    }

    private sealed record Answer(ReplyKind Kind, byte[] Bytes, bool IsRefused)
    {
        public string? Error => Kind == ReplyKind.Error ? Encoding.UTF8.GetString(Bytes) : null;

        public byte[] Resp => Kind == ReplyKind.Error ? ErrorOf(Bytes) : Bytes;

        public static Answer Of(CommandBatch batch) => new(batch.ReplyTo(0).Kind, batch.ReplyBytes(0).ToArray(), batch.IsRefused(0));
    }

    private sealed class Completion : IBatchOwner
    {
        public AsyncSignal Signal { get; } = new();

        public void Completed(CommandBatch batch) => Signal.Set();
    }
}
