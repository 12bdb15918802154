using System.Text;
using Akka.Event;
using Cluster.Actors.Shards;

namespace Cluster.Actors.Topology;

/// <summary>
/// The administrative requests of this node's clients, on their way to the meta shard's leader. Each is idempotent, so it is simply sent
/// again until it has a reply or times out. Owned by the topology actor.
/// </summary>
/// <param name="wake">Makes the owner call <see cref="Dequeue"/>. Any thread.</param>
/// <param name="trySend">Returns false if no leader is known.</param>
internal sealed class AdminRequests(
    NodeContext node, MonotonicClock clock, Func<TopologyContent> content, Action wake, Func<AdminRequest, bool> trySend)
{
    private const long RetryMicros = 1_000_000;

    private readonly Dictionary<long, PendingAdminRequest> _orders = [];

    /// <summary>Starts at a random value, so that a late reply to an earlier actor matches no request.</summary>
    private long _nextOrder = Random.Shared.NextInt64(long.MaxValue / 2);

    private ShardQueue? Queue => node.Shards?.Router.QueueOf(ShardId.Meta);

    public long NextNumber() => ++_nextOrder;

    public bool IsOwn(AdminRequest order) => _orders.TryGetValue(order.Number, out var given) && ReferenceEquals(given.Order, order);

    public void Start() => Queue?.Attach(wake);

    public void Stop()
    {
        Queue?.Detach(wake);
        // The request may have been applied, but is safe to repeat.
        foreach (var given in _orders.Values) Answer(given.Batch, "TRYAGAIN the node is stopping: send the command to another node");
        _orders.Clear();
    }

    public void Dequeue()
    {
        var queue = Queue!;
        queue.BeginDrain();
        while (queue.TryTake(out var batch))
        {
            var given = new PendingAdminRequest(batch, AdminRequest.Of(batch, NextNumber()), clock.Now);
            _orders.Add(given.Order.Number, given);
        }

        Retry(clock.Now);
    }

    public void Retry(long now)
    {
        if (_orders.Count == 0) return;
        foreach (var given in _orders.Values.ToArray())
        {
            if (now - given.GivenAt >= (long)node.Membership.AdminTimeout.TotalMicroseconds)
            {
                _orders.Remove(given.Order.Number);
                Answer(given.Batch, given.Waits ?? $"TRYAGAIN the meta shard has no leader: "
                    + $"a majority of {string.Join(", ", content().MetaVoters.Select(NameOf))} is needed, start those that are down");
            }
            else if (now - given.SentAt >= RetryMicros && (given.IsAdmitted || Admit(given, now)))
            {
                given.SentAt = now;
                if (!trySend(given.Order)) given.SentAt = now - RetryMicros;
            }
        }
    }

    public void AskAgain()
    {
        foreach (var given in _orders.Values) given.SentAt = long.MinValue / 2;
        Retry(clock.Now);
    }

    public void OnReply(AdminReply done)
    {
        if (!_orders.TryGetValue(done.Number, out var given)) return;
        // Leader changes, raises and missing reports are transient, so retry until the timeout. These texts come from other builds too and
        // must not change.
        if (done.Error == TopologyActor.MetaMoved) return;
        if (done.Error.StartsWith(LevelRules.UnderWay, StringComparison.Ordinal)
            || done.Error.StartsWith(AdminRules.Unconfirmed, StringComparison.Ordinal))
        {
            given.Waits = done.Error;
            return;
        }

        _orders.Remove(done.Number);
        Answer(given.Batch, done.Error);
    }

    /// <summary>Returns false if the request is answered, or waits for reports.</summary>
    private bool Admit(PendingAdminRequest given, long now)
    {
        var (error, preview) = MoveAdmission.Judge(node, content(), given.Order, now);
        given.Waits = error.StartsWith("TRYAGAIN", StringComparison.Ordinal) ? error : null;
        if (given.Waits is not null) return false;
        if (error.Length == 0 && given.Order.Verb == AdminOperation.BeginMove) return given.IsAdmitted = true;
        _orders.Remove(given.Order.Number);
        Answer(given.Batch, error, preview);
        return false;
    }

    private string NameOf(Guid id) => content().Find(id)?.Name ?? id.ToString();

    private static void Answer(CommandBatch batch, string error, string text = "")
    {
        if (error.Length > 0) batch.SetError(0, Encoding.UTF8.GetBytes(error));
        else if (text.Length > 0) batch.SetBulk(0, Encoding.UTF8.GetBytes(text));
        else batch.SetOk(0);
        batch.Complete();
    }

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
}
