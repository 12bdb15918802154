using System.Buffers.Binary;
using Cluster.Commands.Execution;
using Cluster.Commands.Protocol;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Waiting;

namespace Cluster.Server.Redis.Commands;

/// <summary>WAIT, WAITAOF and CLIENT UNBLOCK.</summary>
internal static class WaitCommands
{
    /// <summary>WAIT numreplicas timeout</summary>
    public static void Wait(CommandRouter router, CommandArguments arguments)
    {
        if (TryInteger(router, arguments[1], out long replicas) && TryTimeout(router, arguments[2], out long millis))
            AskLeaders(router, replicas, millis, withLocal: false);
    }

    /// <summary>WAITAOF numlocal numreplicas timeout. WAIT counts only durable records too, so only the reply differs.</summary>
    public static void WaitForDisks(CommandRouter router, CommandArguments arguments)
    {
        if (!TryInteger(router, arguments[1], out long local)) return;
        if (local is not (0 or 1)) router.Fail("ERR value is out of range, value must between 0 and 1"u8);
        else if (!StrictInteger.TryParse(arguments[2], out long replicas) || replicas < 0)
            router.Fail("ERR value is out of range, must be positive"u8);
        else if (TryTimeout(router, arguments[3], out long millis)) AskLeaders(router, replicas, millis, withLocal: true);
    }

    /// <summary>CLIENT UNBLOCK id [TIMEOUT | ERROR]</summary>
    public static void Unblock(CommandRouter router, CommandArguments arguments)
    {
        bool withError = arguments.Count == 4 && arguments.Is(3, "ERROR"u8);
        if (arguments.Count == 4 && !withError && !arguments.Is(3, "TIMEOUT"u8))
        {
            router.Fail("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR"u8);
            return;
        }

        if (!TryInteger(router, arguments[2], out long id)) return;
        var call = router.Services.Clients.Find(id)?.Connection?.Blocked;
        router.Local(call is { IsWaiting: true } && call.End(withError ? WaitEnd.Error : WaitEnd.Timeout) ? ":1\r\n"u8 : ":0\r\n"u8);
    }

    /// <summary>A connection that has written nothing asks about the first shard.</summary>
    private static void AskLeaders(CommandRouter router, long replicas, long millis, bool withLocal)
    {
        var (round, session) = (router.Round, router.Session);
        Span<byte> value = stackalloc byte[2 * sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(value, replicas);
        round.Plan.BeginParts();
        foreach (int shard in session.WrittenOf(router.Map).DefaultIfEmpty(router.Map.Serving[0]))
        {
            BinaryPrimitives.WriteInt64LittleEndian(value[sizeof(long)..], session.TakeUnconfirmedTerm(shard));
            int batch = round.NewBatch(shard, readOnly: false, session.Policy);
            round.Plan.AddPart(batch, round.Batch(batch).Add(CommandKind.CountReplicas, value: value));
            router.Waits.Block(batch, millis);
        }

        round.Plan.EndReplicas(withLocal);
    }

    private static bool TryInteger(CommandRouter router, ReadOnlySpan<byte> text, out long value)
    {
        if (StrictInteger.TryParse(text, out value)) return true;
        router.Fail(CommandCall.NotAnInteger);
        return false;
    }

    private static bool TryTimeout(CommandRouter router, ReadOnlySpan<byte> text, out long millis)
    {
        long most = long.MaxValue - TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();
        if (!StrictInteger.TryParse(text, out millis)) router.Fail("ERR timeout is not an integer or out of range"u8);
        else if (millis < 0) router.Fail("ERR timeout is negative"u8);
        else if (millis > most) router.Fail("ERR timeout is out of range"u8);
        else return true;
        return false;
    }
}
