using Cluster.Commands.Protocol;
using Cluster.Server.Redis.Protocol;
using Cluster.Shards.Batches;

namespace Cluster.Server.Redis.Commands;

/// <summary>CLIENT REPLY.</summary>
internal enum ReplyMode
{
    On,
    Off,
    SkipNext,
}

/// <summary>The subcommands of CLIENT that change how connections are served.</summary>
internal static class ClientControl
{
    private const string SyntaxError = "ERR syntax error";

    /// <summary>Returns false for any other subcommand.</summary>
    public static bool TryAnswer(ref RespOutput output, CommandRouter router, CommandArguments arguments)
    {
        var session = router.Session;
        if (arguments.Is(1, "KILL"u8)) ClientKill.Answer(ref output, router, arguments);
        else if (arguments.Is(1, "PAUSE"u8) && arguments.Count <= 4) output.OkUnless(Pause(router.Services, arguments));
        else if (arguments.Is(1, "REPLY"u8)) Reply(ref output, router, arguments);
        else if (arguments.Is(1, "UNPAUSE"u8))
        {
            router.Services.Pause.End(router.Services.Clients);
            output.Ok();
        }
        else if (arguments.Is(1, "NO-EVICT"u8) || arguments.Is(1, "NO-TOUCH"u8))
        {
            bool isOn = arguments.Is(2, "ON"u8), isValid = isOn || arguments.Is(2, "OFF"u8);
            if (isValid && arguments.Is(1, "NO-EVICT"u8)) session.NoEvict = isOn;
            else if (isValid) session.NoTouch = isOn;
            router.Round.Seal(); // the batches of a round touch their keys or do not
            output.OkUnless(isValid ? null : SyntaxError);
        }
        else return false;
        return true;
    }

    private static string? Pause(RespServices services, CommandArguments arguments)
    {
        bool onlyWrites = arguments.Count == 4 && arguments.Is(3, "WRITE"u8);
        if (arguments.Count == 4 && !onlyWrites && !arguments.Is(3, "ALL"u8)) return "ERR CLIENT PAUSE mode must be WRITE or ALL";
        if (!StrictInteger.TryParse(arguments[2], out long millis)) return "ERR timeout is not an integer or out of range";
        if (millis < 0) return "ERR timeout is negative";
        if (millis > long.MaxValue / 2) return "ERR timeout is out of range";
        services.Pause.Begin(millis, onlyWrites);
        return null;
    }

    /// <summary>All replies of a round are sent or all are dropped, so a change of the mode ends the round.</summary>
    private static void Reply(ref RespOutput output, CommandRouter router, CommandArguments arguments)
    {
        var session = router.Session;
        router.Round.Seal();
        if (arguments.Is(2, "OFF"u8)) session.Replies = ReplyMode.Off;
        else if (arguments.Is(2, "SKIP"u8)) session.Replies = session.Replies == ReplyMode.Off ? ReplyMode.Off : ReplyMode.SkipNext;
        else if (!arguments.Is(2, "ON"u8)) output.Error(SyntaxError);
        else
        {
            session.Replies = ReplyMode.On;
            router.Round.UnmutingReply = "+OK\r\n";
            output.Ok();
        }
    }
}
