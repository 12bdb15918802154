using System.Text;
using Cluster.Commands.Protocol;
using Cluster.Server.Redis.PubSub;

namespace Cluster.Server.Redis.Commands;

/// <summary>CLIENT and its subcommands.</summary>
internal static class ClientCommands
{
    /// <summary>CLIENT LIST repeats the names of all connections in one reply.</summary>
    private const int NameBytesMax = 4096;

    public static void Client(CommandRouter router, CommandArguments arguments)
    {
        if (arguments.Is(1, "SETNAME"u8) && arguments.Count == 3) SetName(router, arguments);
        else if (arguments.Is(1, "SETINFO"u8) && arguments.Count == 4) SetInfo(router, arguments);
        else if (arguments.Is(1, "CAPA"u8)) SetCapabilities(router, arguments);
        else if (arguments.Is(1, "UNBLOCK"u8) && arguments.Count is 3 or 4) WaitCommands.Unblock(router, arguments);
        else if (!TrackingCommands.TryAnswer(router, arguments)) Answer(router, arguments);
    }

    /// <summary>False if the command is answered with an error.</summary>
    public static bool TryClientName(CommandRouter router, ReadOnlySpan<byte> bytes, out string? name)
    {
        if (TryName(bytes, out name)) return true;
        if (bytes.Length > NameBytesMax) router.Fail($"ERR a client name has at most {NameBytesMax} bytes");
        else router.Fail("ERR Client names cannot contain spaces, newlines or special characters.");
        return false;
    }

    /// <summary>False if the name is too long or holds blanks, line ends or other unprintable bytes: it would break CLIENT LIST.</summary>
    private static bool TryName(ReadOnlySpan<byte> bytes, out string? name)
    {
        name = null;
        if (bytes.Length > NameBytesMax) return false;
        foreach (byte b in bytes)
            if (b is < (byte)'!' or > (byte)'~') return false;
        name = Encoding.ASCII.GetString(bytes);
        return true;
    }

    private static void SetName(CommandRouter router, CommandArguments arguments)
    {
        if (!TryClientName(router, arguments[2], out string? name)) return;
        router.Session.Name = name!;
        router.Ok();
    }

    /// <summary>A client announces these to any server, so an unknown one is no error.</summary>
    private static void SetCapabilities(CommandRouter router, CommandArguments arguments)
    {
        for (int i = 2; i < arguments.Count; i++) router.Session.FollowsRedirects |= arguments.Is(i, "REDIRECT"u8);
        router.Ok();
    }

    private static void SetInfo(CommandRouter router, CommandArguments arguments)
    {
        if (arguments[3].Length > NameBytesMax) router.Fail($"ERR client information has at most {NameBytesMax} bytes");
        else if (!TryName(arguments[3], out string? value))
            router.Fail("ERR Client information cannot contain spaces, newlines or special characters.");
        else if (arguments.Is(2, "LIB-NAME"u8))
        {
            router.Session.LibraryName = value!;
            router.Ok();
        }
        else if (arguments.Is(2, "LIB-VER"u8))
        {
            router.Session.LibraryVersion = value!;
            router.Ok();
        }
        else router.Fail($"ERR Unrecognized option '{arguments.Text(2)}'");
    }

    private static void Answer(CommandRouter router, CommandArguments arguments)
    {
        var session = router.Session;
        int from = router.Round.Plan.LocalLength;
        var output = router.Round.Plan.BeginLocal();
        if (arguments.Is(1, "ID"u8) && arguments.Count == 2) output.Integer(session.Id);
        else if (arguments.Is(1, "GETNAME"u8) && arguments.Count == 2)
        {
            if (session.Name.Length == 0) output.Nil();
            else output.Bulk(session.Name);
        }
        else if (arguments.Is(1, "INFO"u8) && arguments.Count == 2) ClientList.Info(ref output, session);
        else if (arguments.Is(1, "LIST"u8)) ClientList.List(ref output, router, arguments);
        else if (!ClientControl.TryAnswer(ref output, router, arguments)) Subcommands.HelpOrRefuse(ref output, "client", arguments);
        output.Flush();
        router.Round.Plan.EndLocal(from);
        if (arguments.Is(1, "ID"u8)) router.Services.Roles?.LookAhead(router);
    }
}
