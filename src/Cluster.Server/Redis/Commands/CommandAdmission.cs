using System.Diagnostics.CodeAnalysis;
using System.Text;
using Cluster.Commands.Access;
using Cluster.Commands.Protocol;
using Cluster.Commands.Table;
using Cluster.Server.Users;
using Cluster.Shards.Batches;

namespace Cluster.Server.Redis.Commands;

/// <summary>
/// Decides whether a connection's command may run, and otherwise replies with the reason. It all happens before the command reaches a
/// batch, so each of these errors is definite: nothing was applied.
/// </summary>
internal readonly struct CommandAdmission(CommandRouter router)
{
    private RespServices Services => router.Services;

    private ClientSession Session => router.Session;

    /// <summary>Returns false if the command is answered with an error. The checks are in Redis's order, so the errors are too.</summary>
    /// <param name="named">The subcommand, or else the command. Null if it is unknown.</param>
    public bool Admits(
        [NotNullWhen(true)] CommandSpec? spec, [NotNullWhen(true)] CommandSpec? named, CommandArguments arguments, bool isQueued)
    {
        if (spec is null) Unknown(arguments);
        else if (!Session.IsKnown && (spec.Traits & CommandTraits.NoAuth) == 0) FailWithoutSignIn();
        else if (!spec.Accepts(arguments.Count)) FailArity(spec);
        else if (named is null) router.Fail($"ERR unknown subcommand '{arguments.Text(1)}'. Try {spec.Name.ToUpperInvariant()} HELP.");
        // The subcommands of CLUSTER explain their arguments in errors of their own.
        else if (named != spec && !named.Accepts(arguments.Count) && named.Group != CommandGroup.Cluster) FailArity(named);
        else if (!Permits(Session.User, spec, arguments, router.Database)) return false;
        else if (NamesReservedKey(spec, arguments)) router.Fail("ERR the key begins with the reserved prefix of system keys"u8);
        else if (Session.LacksDatabase && !isQueued && named.NeedsDatabase) FailWithoutDatabase(spec);
        else if (IsRefusedToSubscriber(spec)) FailInSubscriberMode(spec);
        else if (router.Backend is null && !RunsWhileLoading(spec, named)) FailLoading(spec);
        else if (Services.Options.ReadOnly && RoleReplies.RefusalOfWrite(router, named) is { } refusal) router.Fail(refusal);
        else if (BusyScripts.RefusalOf(router, spec, arguments) is { } busy) FailBusy(spec, busy);
        // The shard judges the others. A change of functions must not fail on only some shards.
        else if (named.AddsData && (isQueued || spec.Name == "function") && router.Backend!.Directory.Shares.IsFull)
            router.Fail(MemoryRules.Full);
        else return true;
        return false;
    }

    /// <summary>Returns false if the command is denied. A queued command is checked again at EXEC, as the rules may have changed.</summary>
    public bool Permits(User user, CommandSpec spec, CommandArguments arguments, int database)
    {
        if (user.Restrictions?.Check(spec, arguments, router.KeyIndexes, database, Services.Node.Databases) is not { } denial)
            return true;
        Deny(denial, arguments);
        return false;
    }

    public void FailWithoutDatabase(CommandSpec spec)
    {
        if (spec.Name == "watch") (router.Transaction ??= new ClientTransaction()).HasFailedWatch = true;
        router.Fail("ERR this connection has selected a database that does not exist or is not allowed: "
            + $"SELECT one from 0 to {Services.Node.Databases - 1}");
    }

    private void Deny(Denial denial, CommandArguments arguments)
    {
        string reason = denial.Describe(Session.User.Rules.Name, arguments, namesObject: false), name = denial.Command.Name;
        if (denial.Reason == DenialReason.SortPattern)
        {
            router.Fail("ERR " + reason);
            return;
        }

        Log(denial, arguments);
        if (name == "watch" && router.Transaction is not { IsOpen: true })
            (router.Transaction ??= new ClientTransaction()).HasFailedWatch = true;
        if (name == "exec") TransactionCommands.Abort(router, "NOPERM " + reason);
        else router.Fail("NOPERM " + (router.IsCollecting ? ChangedSinceQueueing(denial.Reason) : reason));
    }

    public void Log(Denial denial, CommandArguments arguments) => Services.Access.Log.Add(
        denial.Reason.ToString().ToLowerInvariant(),
        router.IsCollecting || router.Transaction is { IsOpen: true } ? "multi" : "toplevel",
        denial.Argument == 0 ? denial.Command.NameBytes : arguments[denial.Argument],
        Encoding.Latin1.GetBytes(Session.User.Rules.Name),
        ClientList.Line(Session));

    /// <summary>Users that may be outdated can only look at the node (M14).</summary>
    private bool RunsWhileLoading(CommandSpec spec, CommandSpec named) => spec.HasAny(CommandTraits.Loading)
        && (!named.HasAny(CommandTraits.Admin) || named.Name is "cluster|placement" or "config|get");

    private bool NamesReservedKey(CommandSpec spec, CommandArguments arguments)
    {
        if (spec.Keys.IsSingle) return Command.IsReserved(arguments[1]);
        foreach (int key in router.KeysOf(spec, arguments))
            if (Command.IsReserved(arguments[key])) return true;
        return false;
    }

    private bool IsRefusedToSubscriber(CommandSpec spec) =>
        router.IsInSubscriberMode && !spec.HasAny(CommandTraits.Subscribes | CommandTraits.WhileSubscribed);

    private void FailInSubscriberMode(CommandSpec spec) =>
        router.Fail(
            $"ERR Can't execute '{spec.Name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context");

    public bool IsOneShardEnough(CommandSpec spec) => (spec.Traits & CommandTraits.AllShards) == 0
        || router.Map.Serving.Length == 1 || (router.OnlyShard is not null && spec.Name != "flushall");

    private void FailWithoutSignIn()
    {
        if (Session.WasSignInPostponed && Services.Access.IsBehind) router.Fail("LOADING " + AccessControl.BehindText);
        else router.Fail("NOAUTH Authentication required."u8);
    }

    private void FailArity(CommandSpec spec)
    {
        string reason = $"wrong number of arguments for '{spec.Name}' command";
        if (spec.Name == "exec") TransactionCommands.Abort(router, reason);
        else router.Fail("ERR " + reason);
    }

    private void FailBusy(CommandSpec spec, string error)
    {
        if (spec.Name == "exec") TransactionCommands.Abort(router, error);
        else router.Fail(error);
    }

    private void FailLoading(CommandSpec spec)
    {
        if (spec.Name == "watch") (router.Transaction ??= new ClientTransaction()).HasFailedWatch = true;
        if ((spec.Traits & CommandTraits.Write) != 0) Services.Metrics.FailedWrites.Count("LOADING"u8);
        router.Fail(Services.Loading);
        // Libraries restore their subscriptions after a reconnect, but not after an error.
        Session.Closing |= spec.Name is "subscribe" or "psubscribe" or "ssubscribe";
    }

    /// <summary>Tells an HTTP client where the HTTP port is, and closes the connection before its headers.</summary>
    public bool TryAnswerHttp(CommandArguments line)
    {
        if (!line.Is(0, "GET"u8) || !line[2].SequenceEqual("HTTP/1.1"u8) || Services.Options.Ports() is not { } ports) return false;
        router.Local(ports.Misdirected());
        Session.Closing = true;
        return true;
    }

    private void Unknown(CommandArguments arguments)
    {
        // A web page can make a browser send a request to this port. The lines of its body must not run as commands.
        if (arguments.Is(0, "POST"u8) || (arguments[0].Length >= 5 && Ascii.EqualsIgnoreCase(arguments[0][..5], "HOST:"u8)))
        {
            Services.Metrics.ProtocolError();
            Session.Closing = true;
            return;
        }

        var text = new StringBuilder($"ERR unknown command '{arguments.Text(0)}', with args beginning with: ");
        for (int i = 1; i < arguments.Count && text.Length < 256; i++) text.Append('\'').Append(arguments.Text(i)).Append("' ");
        router.Fail(text.ToString());
    }

    private static string ChangedSinceQueueing(DenialReason reason) =>
        "ACLs rules changed between the moment the transaction was accumulated and the EXEC call. "
        + "This command is no longer allowed for the following reason: no permission to " + reason switch
        {
            DenialReason.Command => "execute the command or subcommand",
            DenialReason.Database => "access the database",
            DenialReason.Key => "touch the specified keys",
            _ => "access one of the channels used as arguments",
        };
}
