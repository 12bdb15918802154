using System.Text;
using Cluster.Commands.Execution;
using Cluster.Commands.Keys;
using Cluster.Commands.Protocol;
using Cluster.Server.Redis.PubSub;
using Cluster.Server.Redis.Steering;
using Cluster.Server.Users;

namespace Cluster.Server.Redis.Commands;

/// <summary>Commands about the connection itself.</summary>
internal static class ConnectionCommands
{
    public static void Ping(CommandRouter router, CommandArguments arguments)
    {
        if (TurnsAway(router)) return;
        if (arguments.Count <= 2 && router.IsInSubscriberMode) SubscriptionCommands.Pong(router, arguments);
        else if (arguments.Count == 1) router.Local("+PONG\r\n"u8);
        else if (arguments.Count == 2) Echo(router, arguments);
        else router.Fail("ERR wrong number of arguments for 'ping' command");
    }

    public static void Echo(CommandRouter router, CommandArguments arguments)
    {
        if (TurnsAway(router)) return;
        router.Services.Roles?.Meet(router, arguments[1]);
        int from = router.Round.Plan.LocalLength;
        var output = router.Round.Plan.BeginLocal();
        output.Bulk(arguments[1]);
        output.Flush();
        router.Round.Plan.EndLocal(from);
    }

    /// <summary>Libraries test a server with PING or ECHO. Returns true if this node cannot serve, and has said so.</summary>
    private static bool TurnsAway(CommandRouter router)
    {
        if (router.Services.Withdrawal is not { } withdrawal || router.IsCollecting) return false;
        if (router.Backend is null) router.Fail(router.Services.Loading);
        else if (withdrawal.IsActive && !router.Session.ReadOnly) router.Fail(Withdrawal.Reason);
        else return false;
        return true;
    }

    /// <summary>HELLO [version [AUTH user password] [SETNAME name]]: the new version holds from this reply on.</summary>
    public static void Hello(CommandRouter router, CommandArguments arguments)
    {
        int protocol = router.Session.Protocol;
        int next = 1;
        if (arguments.Count > 1)
        {
            if (arguments[1].Length != 1 || arguments[1][0] is not ((byte)'2' or (byte)'3'))
            {
                router.Fail(StrictInteger.TryParse(arguments[1], out _)
                    ? "NOPROTO unsupported protocol version"
                    : "ERR Protocol version is not an integer or out of range");
                return;
            }

            protocol = arguments[1][0] - '0';
            next = 2;
        }

        string? name = null;
        int credentials = 0;
        while (next < arguments.Count)
        {
            if (arguments.Is(next, "SETNAME"u8) && next + 1 < arguments.Count)
            {
                if (!ClientCommands.TryClientName(router, arguments[next + 1], out name)) return;
                next += 2;
            }
            else if (arguments.Is(next, "AUTH"u8) && next + 2 < arguments.Count)
            {
                credentials = next + 1;
                next += 3;
            }
            else
            {
                router.Fail($"ERR Syntax error in HELLO option '{arguments.Text(next)}'");
                return;
            }
        }

        if (router.Services.Sentinel is not null) credentials = 0;
        if (credentials > 0 && !TrySignIn(router, arguments, arguments[credentials], arguments[credentials + 1])) return;
        if (!router.Session.IsKnown)
        {
            router.Fail("NOAUTH HELLO must be called with the client already authenticated, "
                + "otherwise the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP "
                + "protocol version at the same time");
            return;
        }

        if (name is not null) router.Session.Name = name;
        router.Session.Protocol = protocol;
        router.Round.Seal(); // the replies of a round have one version
        Describe(router, protocol);
    }

    /// <summary>AUTH [user] password</summary>
    public static void Authenticate(CommandRouter router, CommandArguments arguments)
    {
        if (arguments.Count > 3)
        {
            router.Fail("ERR syntax error"u8);
            return;
        }

        // A node that is behind cannot tell whether the cluster has a password.
        if (arguments.Count == 2 && router.Services.Access is { IsBehind: false, Default.Rules.NeedsNoPassword: true })
        {
            router.Fail("ERR AUTH <password> called without any password configured for the default user. "u8
                + "Are you sure your configuration is correct?"u8);
            return;
        }

        if (TrySignIn(router, arguments, arguments.Count == 3 ? arguments[1] : "default"u8, arguments[^1])) router.Ok();
    }

    /// <summary>Replies with an error if the credentials are wrong. An authenticated client then stays what it is.</summary>
    private static bool TrySignIn(CommandRouter router, CommandArguments arguments, ReadOnlySpan<byte> name, ReadOnlySpan<byte> password)
    {
        var access = router.Services.Access;
        bool isBehind = access.IsBehind; // Read first: the users are then at least as new.
        if (access.Authenticate(name, password) is { } user)
        {
            (router.Session.PasswordHash, router.Session.User, router.Session.IsKnown) = (UserRules.HashOf(password), user, true);
            return true;
        }

        access.Log.Add("auth", "toplevel", arguments[0], name, ClientList.Line(router.Session));
        router.Session.WasSignInPostponed = isBehind && !Ascii.Equals(name, User.SecretName);
        if (router.Session.WasSignInPostponed) router.Fail("LOADING " + AccessControl.BehindText);
        else router.Fail("WRONGPASS invalid username-password pair or user is disabled."u8);
        return false;
    }

    private static void Describe(CommandRouter router, int protocol)
    {
        int from = router.Round.Plan.LocalLength;
        var output = router.Round.Plan.BeginLocal(protocol);
        output.MapHeader(7);
        output.Bulk("server"u8);
        output.Bulk("redis"u8);
        output.Bulk("version"u8);
        output.Bulk(InfoCommand.RedisVersion);
        output.Bulk("proto"u8);
        output.Integer(protocol);
        output.Bulk("id"u8);
        output.Integer(router.Session.Id);
        output.Bulk("mode"u8);
        output.Bulk(router.Services.Mode);
        output.Bulk("role"u8);
        output.Bulk(RoleReplies.OwnReader(router.Services) is null ? "master"u8 : "replica"u8);
        output.Bulk("modules"u8);
        ServerCommands.WriteModules(ref output, router);
        output.Flush();
        router.Round.Plan.EndLocal(from);
    }

    public static void Select(CommandRouter router, CommandArguments arguments)
    {
        if (!StrictInteger.TryParse(arguments[1], out long database))
        {
            router.Fail(CommandCall.NotAnInteger);
            return;
        }

        int count = router.Services.Node.Databases;
        if (DatabaseOf(arguments) is not null) router.Session.LacksDatabase = database >= count;
        if (database >= 0 && database < count)
        {
            router.Session.Database = (int)database;
            router.Ok();
        }
        else if (router.Backend is null && database is >= 0 and < Databases.CountMax) router.Fail(router.Services.Loading);
        else router.Fail("ERR DB index is out of range"u8);
    }

    /// <summary>
    /// Null unless the command is a SELECT of a number that a Redis may have been given. Redis refuses the others too, and their
    /// connection keeps its database.
    /// </summary>
    public static long? DatabaseOf(CommandArguments command) => command.Count == 2 && command.Is(0, "SELECT"u8)
        && StrictInteger.TryParse(command[1], out long database) && database is >= 0 and <= ushort.MaxValue ? database : null;

    public static void Quit(CommandRouter router, CommandArguments arguments)
    {
        router.Ok();
        router.Session.Closing = true;
    }

    public static void ReadOnly(CommandRouter router, CommandArguments arguments)
    {
        (router.Session.ReadOnly, router.Session.IsReadOnlyUnasked) = (true, false);
        router.Ok();
    }

    public static void ReadWrite(CommandRouter router, CommandArguments arguments)
    {
        router.Session.ReadOnly = false;
        router.Ok();
    }
}
