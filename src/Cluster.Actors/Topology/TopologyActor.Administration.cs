using System.Text;
using Akka.Actor;
using Akka.Event;
using Cluster.Actors.Membership;
using Cluster.Actors.Shards;
using Cluster.Shards.Resharding;
using Cluster.Shards.Resharding.Planning;

namespace Cluster.Actors.Topology;

// Forwards this node's administrative requests to the meta shard's leader, and retries until a reply or the timeout.
public sealed partial class TopologyActor
{
    private const long AdminRetryMicros = 1_000_000;

    private readonly Dictionary<long, PendingAdminRequest> _orders = [];
    private readonly RetiredShards _retired;
    private ChildCopies? _copies;
    private Action? _ordersWake;

    /// <summary>Starts at a random value, so that a late reply to an earlier actor matches no request.</summary>
    private long _nextOrder = Random.Shared.NextInt64(long.MaxValue / 2);

    private NodeEntry? MetaLeader => _node.Members[ShardId.Meta].Leader is { } leader ? _content.Find(leader) : null;

    private sealed class PendingAdminRequest(CommandBatch batch, AdminRequest order, long givenAt)
    {
        public CommandBatch Batch { get; } = batch;

        public AdminRequest Order { get; } = order;

        public long GivenAt { get; } = givenAt;

        public long SentAt { get; set; } = long.MinValue / 2;

        /// <summary>The leader's last retryable reply, if any.</summary>
        public string? Waits { get; set; }

        /// <summary>Only a wish for a move has to pass the <see cref="MoveAdmission"/>.</summary>
        public bool IsAdmitted { get; set; } = order.Wish is null;
    }

    private void StartAdminRequests()
    {
        if (_node.Shards is not { } shards) return;
        var self = Self;
        _ordersWake = () => self.Tell(AdminRequestsQueued.Instance, ActorRefs.NoSender);
        shards.Router.QueueOf(ShardId.Meta).Attach(_ordersWake);
    }

    private void StopAdminRequests()
    {
        if (_ordersWake is not null) _node.Shards?.Router.QueueOf(ShardId.Meta).Detach(_ordersWake);
        // The request may have been applied, but is safe to repeat.
        foreach (var given in _orders.Values) Answer(given.Batch, "TRYAGAIN the node is stopping: send the command to another node");
        _orders.Clear();
    }

    private void DequeueAdminRequests()
    {
        var queue = _node.Shards!.Router.QueueOf(ShardId.Meta);
        queue.BeginDrain();
        while (queue.TryTake(out var batch))
        {
            var given = new PendingAdminRequest(batch, AdminRequest.Of(batch, ++_nextOrder), _clock.Now);
            _orders.Add(given.Order.Number, given);
        }

        RetryAdminRequests(_clock.Now);
    }

    private void RetryAdminRequests(long now)
    {
        if (_orders.Count == 0) return;
        foreach (var given in _orders.Values.ToArray())
        {
            if (now - given.GivenAt >= (long)_node.Membership.AdminTimeout.TotalMicroseconds)
            {
                _orders.Remove(given.Order.Number);
                Answer(given.Batch, given.Waits ?? $"TRYAGAIN the meta shard has no leader: "
                    + $"a majority of {string.Join(", ", _content.MetaVoters.Select(NameOf))} is needed, start those that are down");
            }
            else if (now - given.SentAt >= AdminRetryMicros && (given.IsAdmitted || Admit(given, now)))
            {
                given.SentAt = now;
                if (_node.LeadsMeta) OnAdminRequest(given.Order);
                else if (MetaLeader is { } node) At(node).Tell(given.Order, Self);
                else given.SentAt = now - AdminRetryMicros;
            }
        }
    }

    /// <summary>Returns false if the request is answered, or waits for reports.</summary>
    private bool Admit(PendingAdminRequest given, long now)
    {
        var (error, preview) = MoveAdmission.Judge(_node, _content, given.Order, now);
        given.Waits = error.StartsWith("TRYAGAIN", StringComparison.Ordinal) ? error : null;
        if (given.Waits is not null) return false;
        if (error.Length == 0 && given.Order.Verb == AdminOperation.BeginMove) return given.IsAdmitted = true;
        _orders.Remove(given.Order.Number);
        Answer(given.Batch, error, preview);
        return false;
    }

    /// <summary>Nobody waits for the replies. The orders are repeated until the topology shows their effect.</summary>
    private void DropRetiredShards(long now)
    {
        if (_content.Layout is not { } layout || _directory is null) return;
        _copies ??= new ChildCopies(_node.Shards!.Router);
        foreach (int shard in _retired.Unneeded(layout, _directory, now, _node.Clocks.Hybrid.Now).Where(_copies.AreDurable))
            if (MetaLeader is { } node) At(node).Tell(new AdminRequest(++_nextOrder, AdminOperation.DropShard, Guid.Empty, shard), Self);
    }

    private void AskAgain()
    {
        foreach (var given in _orders.Values) given.SentAt = long.MinValue / 2;
        RetryAdminRequests(_clock.Now);
    }

    private void OnAdminRequest(AdminRequest order)
    {
        var asker = _orders.ContainsKey(order.Number) && ReferenceEquals(_orders[order.Number].Order, order) ? Self : Sender;
        Edit(
            content => order switch
            {
                { Verb: AdminOperation.RaiseLevel } => LevelRules.Begin(content, LevelsOf),
                { Verb: AdminOperation.Snapshot } when content.Level >= FeatureLevels.ClusterState =>
                    ("", content with { SnapshotOrderedAt = _node.Clocks.Hybrid.Now }),
                { Change: { } change } when _node.EditSharedConfig is { } edit => edit(content, order.Node, change),
                { Verb: >= AdminOperation.MoveFinished and <= AdminOperation.DropShard and not AdminOperation.PreviewMove } =>
                    MoveRules.Apply(content, order, node => _node.Members.IsHere(node, _clock.Now), _node.Clocks.Hybrid.Now),
                _ => AdminRules.Apply(content, order, node => _node.Members.IsHere(node, _clock.Now), _node.Members),
            },
            error => Reply(asker, order, error));
    }

    /// <summary>The asker's own meta replica may learn of the commit later, so the topology goes ahead of the reply (T3).</summary>
    private void Reply(IActorRef asker, AdminRequest order, string error)
    {
        if (error.Length == 0)
        {
            asker.Tell(new TopologyCommitted(_content), Self);
            if (order.Verb == AdminOperation.RaiseLevel && _content.IsBeingRaised) error = LevelRules.WaitingText(_content, LevelsOf);
        }

        asker.Tell(new AdminReply(order.Number, error), Self);
    }

    private void OnAdminReply(AdminReply done)
    {
        if (!_orders.TryGetValue(done.Number, out var given)) return;
        // Leader changes, raises and missing reports are transient, so retry until the timeout. These texts come from other builds too and
        // must not change.
        if (done.Error == MetaMoved) return;
        if (done.Error.StartsWith(LevelRules.UnderWay, StringComparison.Ordinal)
            || done.Error.StartsWith(AdminRules.Unconfirmed, StringComparison.Ordinal))
        {
            given.Waits = done.Error;
            return;
        }

        _orders.Remove(done.Number);
        Answer(given.Batch, done.Error);
    }

    private string NameOf(Guid node) => _content.Find(node)?.Name ?? node.ToString();

    private static void Answer(CommandBatch batch, string error, string text = "")
    {
        if (error.Length > 0) batch.SetError(0, Encoding.UTF8.GetBytes(error));
        else if (text.Length > 0) batch.SetBulk(0, Encoding.UTF8.GetBytes(text));
        else batch.SetOk(0);
        batch.Complete();
    }

    private sealed class AdminRequestsQueued : IDeadLetterSuppression
    {
        public static readonly AdminRequestsQueued Instance = new();
    }
}
