using Cluster.Server.Redis.Pipeline;
using Cluster.Server.Redis.PubSub;

namespace Cluster.Server.Redis.Commands;

// What subscriptions, client-side caching and MONITOR add to the routing of commands.
internal sealed partial class CommandRouter
{
    /// <summary>A change of subscriptions is unanswered. Other commands depend on its outcome, so they wait.</summary>
    private bool _changesSubscriptions;

    /// <summary>In RESP2 a subscriber cannot tell replies from messages, so it may send only a few commands.</summary>
    public bool IsInSubscriberMode => session.Protocol == 2 && session.Connection is { IsSubscribed: true };

    /// <summary>Adds a command that runs when its reply is due.</summary>
    public void Late(LateHandler handler, CommandArguments arguments) =>
        _round.AddLate(handler, new LateCall(arguments, session, services.Sentinel?.Events ?? Backend!.Router.Broker, _collecting));

    public void ChangeSubscriptions(LateHandler handler, CommandArguments arguments)
    {
        _changesSubscriptions = true;
        _round.ChangesSubscriptions = !_collecting;
        Late(handler, arguments);
    }

    private bool MustWaitForSubscriptions(CommandSpec? spec) => _changesSubscriptions && spec?.HasAny(CommandTraits.Subscribes) != true;

    private bool IsRefusedToSubscriber(CommandSpec spec) =>
        IsInSubscriberMode && !spec.HasAny(CommandTraits.Subscribes | CommandTraits.WhileSubscribed);

    private void FailInSubscriberMode(CommandSpec spec) =>
        Fail($"ERR Can't execute '{spec.Name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context");

    /// <summary>Called after a command's handler, before its round is submitted.</summary>
    private void Observe(CommandSpec spec, CommandArguments arguments)
    {
        if (services.Monitors.HasAny) services.Monitors.Show(session, _collecting ? Database : session.Database, spec, arguments);
        if (session.Tracker is { } tracker) Track(tracker, spec, arguments);
    }

    /// <summary>Only its shard knows what a script reads. Returns true if the shard must report that.</summary>
    private bool TracksScript(DataCommand command)
    {
        if (session.Tracker is not { TracksReads: true } tracker || command is not { Group: CommandGroup.Scripting, Keys.IsMovable: true })
            return false;
        services.Tracking.ExpectReads(tracker, IsNamed ? _named.Session : Guid.Empty);
        return true;
    }

    private void Track(Tracker tracker, CommandSpec spec, CommandArguments arguments)
    {
        // The reply of a blocked read may follow its invalidation, so it cannot be cached.
        if (tracker.TracksReads && (spec.Traits & CommandTraits.ReadOnly) != 0 && spec.Group != CommandGroup.Scripting && !_round.Blocks)
            foreach (int key in KeysOf(spec, arguments)) services.Tracking.Remember(tracker, arguments[key]);
        EndCachingChoice(spec);
    }

    /// <summary>CLIENT CACHING holds for the next command or transaction, even if that is rejected.</summary>
    private void EndCachingChoice(CommandSpec? spec)
    {
        if (session.Tracker is { } tracker && Transaction is not { IsOpen: true } && spec?.Name != "client") tracker.IsReversed = false;
    }
}
