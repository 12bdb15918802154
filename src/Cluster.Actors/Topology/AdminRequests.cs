using System.Text;
using Akka.Event;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Clocks;
using Cluster.Shards.Contracts;
using Cluster.Shards.Wire;
using ClusterConnections;

namespace Cluster.Actors.Topology;

/// <summary>
/// The administrative requests of this node's clients, on their way to the meta shard's leader. Each is idempotent, so it is simply sent
/// again until it has a reply or times out. Owned by the topology actor.
/// Invariant (G4): a client gets a refusal only if every copy that was sent has been refused. Otherwise it gets UNKNOWN with the cause.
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
        foreach (var given in _orders.Values.ToArray()) Fail(given, "TRYAGAIN the node is stopping: send the command to another node");
    }

    public void Dequeue()
    {
        var queue = Queue!;
        queue.BeginDrain();
        while (queue.TryTake(out var batch)) Add(batch);
        Retry(clock.Now);
    }

    /// <summary>The next <see cref="Retry"/> sends it.</summary>
    public void Add(CommandBatch batch)
    {
        var given = new PendingAdminRequest(batch, AdminRequest.Of(batch, NextNumber()), clock.Now);
        _orders.Add(given.Order.Number, given);
    }

    public void Retry(long now)
    {
        if (_orders.Count == 0) return;
        foreach (var given in _orders.Values.ToArray())
        {
            if (now - given.GivenAt >= (long)node.Membership.AdminTimeout.TotalMicroseconds)
            {
                Fail(given, given.Refusal ?? given.Waits ?? $"TRYAGAIN the meta shard has no leader: "
                    + $"a majority of {string.Join(", ", content().MetaVoters.Select(NameOf))} is needed, start those that are down");
            }
            else if (given.Refusal is null && now - given.SentAt >= RetryMicros && (given.IsAdmitted || Admit(given, now)))
            {
                given.SentAt = now;
                if (trySend(given.Order)) given.Unanswered++;
                else given.SentAt = now - RetryMicros;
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
        if (done.Error.Length == 0)
        {
            _orders.Remove(done.Number);
            Answer(given.Batch, "");
            return;
        }

        // Leader changes, raises and missing reports are transient, so retry until the timeout.
        var code = PeerErrors.CodeOf(done.Error);
        given.Unanswered--;
        given.MayHaveRun |= code is PeerError.MetaLeaderChanged or PeerError.LevelBeingRaised;
        if (code is PeerError.LevelBeingRaised or PeerError.ReportsMissing) given.Waits = done.Error;
        else if (code != PeerError.MetaLeaderChanged) given.Refusal = done.Error;
        if (given is { Refusal: { } refusal, Unanswered: <= 0 }) Fail(given, refusal);
    }

    private void Fail(PendingAdminRequest given, string error)
    {
        _orders.Remove(given.Order.Number);
        bool isDefinite = given is { Unanswered: <= 0, MayHaveRun: false };
        Answer(given.Batch, isDefinite ? error : $"UNKNOWN outcome unknown, shard=meta term=? lsn=? ({RedisError.TextOf(error)})");
    }

    /// <summary>Returns false if the request is answered, or waits for reports.</summary>
    private bool Admit(PendingAdminRequest given, long now)
    {
        var (error, preview) = MoveAdmission.Judge(node, content(), given.Order, now);
        given.Waits = RedisError.CodeOf(error) == RedisCode.TryAgain ? error : null;
        if (given.Waits is not null) return false;
        if (error.Length == 0 && given.Order.Verb == AdminOperation.BeginMove) return given.IsAdmitted = true;
        _orders.Remove(given.Order.Number);
        Answer(given.Batch, error, preview);
        return false;
    }

    private string NameOf(Guid id) => content().Find(id)?.Name ?? id.ToString();

    private static void Answer(CommandBatch batch, string error, string text = "")
    {
        if (error.Length > 0) batch.Replies.SetError(0, Encoding.UTF8.GetBytes(error));
        else if (text.Length > 0) batch.Replies.SetBulk(0, Encoding.UTF8.GetBytes(text));
        else batch.Replies.SetOk(0);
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

        /// <summary>The leader's final reply to one copy. No more are sent then, but another may still succeed.</summary>
        public string? Refusal { get; set; }

        /// <summary>The copies that were sent and have no reply.</summary>
        public int Unanswered { get; set; }

        /// <summary>The reply to a copy has left open whether it takes effect.</summary>
        public bool MayHaveRun { get; set; }

        /// <summary>Only a wish for a move has to pass the <see cref="MoveAdmission"/>.</summary>
        public bool IsAdmitted { get; set; } = order.Wish is null;
    }
}
