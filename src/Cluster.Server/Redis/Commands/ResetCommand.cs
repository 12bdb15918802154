using Cluster.Commands.Protocol;
using Cluster.Server.Redis.Pipeline;

namespace Cluster.Server.Redis.Commands;

/// <summary>RESET: gives a connection the state of a new one.</summary>
internal static class ResetCommand
{
    public static void Reset(CommandRouter router, CommandArguments arguments)
    {
        var session = router.Session;
        router.Transaction?.Reset();
        session.Connection!.StopPushes();
        (session.Name, session.Protocol, session.NextWrite) = ("", 2, default);
        (session.Replies, session.NoEvict, session.NoTouch, session.LacksDatabase) = (ReplyMode.On, false, false, false);
        session.Database = 0;
        router.Round.UnmutingReply = "+RESET\r\n";
        router.Services.Sessions.ApplyDefaults(session);
        router.Round.Seal(); // the replies of a round have one version
        if (router.Backend is null) router.Local("+RESET\r\n"u8);
        else router.Late(Answer, arguments);
    }

    private static void Answer(in LateCall call, ref RespOutput output)
    {
        call.Connection.Writer.WritePushes(ref output);
        output.Simple("RESET"u8);
    }
}
