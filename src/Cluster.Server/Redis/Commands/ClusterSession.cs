using System.Buffers.Text;
using Cluster.Commands.Protocol;
using Cluster.Shards.Batches.Sessions;
using Cluster.Storage.Levels;

namespace Cluster.Server.Redis.Commands;

/// <summary>
/// CLUSTER SESSION NEW returns a session id of 32 hexadecimal digits. CLUSTER SESSION id sequence names the connection's next write. That
/// write is applied at most once, through any node, and every retry gets the original reply. Sequences start at 1 per session and shard.
/// An id names another session for each user, so nobody reads the stored replies of others.
/// </summary>
internal static class ClusterSession
{
    public static void Session(CommandRouter router, CommandArguments arguments)
    {
        if (arguments.Count == 3 && arguments.Is(2, "NEW"u8)) New(router);
        else if (arguments.Count != 4) router.Fail("ERR CLUSTER SESSION takes NEW, or a session id and a sequence"u8);
        else if (!router.Services.Sessions.Issuer.TryReadId(arguments[2], router.Session.User.Rules.Name, out var id))
            router.Fail("ERR a session id is 32 hexadecimal digits, as returned by CLUSTER SESSION NEW"u8);
        else if (!Utf8Parser.TryParse(arguments[3], out long sequence, out int read) || read != arguments[3].Length || sequence <= 0)
            router.Fail("ERR a sequence must be a positive integer"u8);
        else
        {
            router.Session.NextWrite = new NamedWrite(id, sequence);
            router.Ok();
            router.Round.SealUntilAnswered();
        }
    }

    private static void New(CommandRouter router)
    {
        int from = router.Round.Plan.LocalLength;
        var output = router.Round.Plan.BeginLocal();
        output.Bulk(router.Services.Sessions.Issuer.NewId(isPerUser: router.Services.Topology.Features.Allows(Feature.UserSessions)));
        output.Flush();
        router.Round.Plan.EndLocal(from);
    }
}
