using Cluster.Server.Redis.Steering;

namespace Cluster.Server.Tests.Redis.Steering;

/// <param name="KeepAlive">In milliseconds, like <paramref name="Timeout"/>.</param>
/// <param name="IsDeaf">It ignores all notices.</param>
/// <param name="HasProxy">A broken connection stays open at its node.</param>
internal sealed record ClientHabits(bool IsBusy, int KeepAlive, int Timeout, bool IsDeaf, bool HasProxy);

/// <summary>
/// StackExchange.Redis and the nodes that it is connected to, in steps of 25 ms. Claims reach the other nodes one step later.
/// A notice makes the library ask all its servers, unless it still waits for them. A change of a connection makes it send each a PING.
/// </summary>
/// <param name="addresses">The nodes that each address can lead to. A load balancer has several.</param>
internal sealed class ClientModel(Guid[][] addresses, ClientHabits habits, Random random)
{
    private const int Step = 25, Tick = 250, Heartbeat = 1000, RoleCheck = 60_000, Probes = 5000;

    private readonly Connection?[] _connections = new Connection?[addresses.Length];
    private readonly Dictionary<Guid, Connection> _atNodes = [];
    private readonly HashSet<(Guid Primary, Guid Waiter)> _vouches = [];
    private NodeClaims[] _claims = [];
    private long _waitsUntil;
    private long _ignoresUntil;
    private long _hadPrimaryAt;
    private bool _hasStarted;

    public long Now { get; private set; }

    public Guid? Leader { get; set; }

    /// <summary>The nodes that the client cannot connect to.</summary>
    public HashSet<Guid> Unreachable { get; } = [];

    public int Prompts { get; private set; }

    public IEnumerable<Guid> Reached => Working.Select(connection => connection.Node);

    public IEnumerable<Guid> Primaries => Working.Where(connection => connection.IsReplica == false).Select(connection => connection.Node);

    /// <summary>The primaries that do not mute the client's key events.</summary>
    public IEnumerable<Guid> Delivering => Primaries.Where(node => _atNodes.GetValueOrDefault(node)?.Role.OtherPrimary is null);

    /// <summary>How often a node has closed a connection on which the client may have had a call.</summary>
    public int ClosedPrimaries { get; private set; }

    /// <summary>While the client reached a node.</summary>
    public long LongestWithoutPrimary { get; private set; }

    /// <summary>How often a node has said replica.</summary>
    public int ReplicaAnswers { get; private set; }

    private IEnumerable<Connection> Working => _connections.OfType<Connection>().Where(connection => connection.BrokenAt is null);

    private IEnumerable<Connection> Running => _atNodes.Values.Where(connection => Now >= connection.PausedUntil);

    /// <param name="clientNotices">The client's side is reset, and not merely silent.</param>
    public void Break(Guid node, bool clientNotices)
    {
        foreach (var connection in Working.Where(connection => connection.Node == node).ToList())
        {
            connection.BrokenAt = Now;
            if (clientNotices) Lose(connection);
        }
    }

    /// <summary>Both sides see the connection end, as when a balancer closes it. The other nodes still have its last claims.</summary>
    public void Close(Guid node)
    {
        var connection = _atNodes[node];
        Break(node, clientNotices: true);
        connection.HasEnded = true;
    }

    /// <summary>As while its connection for subscriptions is back, and it waits for the other.</summary>
    public void IgnoreNotices(int milliseconds) => _ignoresUntil = Now + milliseconds;

    /// <summary>The node's process stands still, and the other nodes lose its claims. What the client sends waits for it.</summary>
    public void Pause(Guid node, int milliseconds)
    {
        if (_atNodes.TryGetValue(node, out var connection)) connection.PausedUntil = Now + milliseconds;
    }

    public void Kill(Guid node)
    {
        _atNodes.Remove(node);
        Break(node, clientNotices: true);
    }

    /// <summary>The node has handed over its shards, and waits for its clients to move.</summary>
    public void BeginStop(Guid node) => _atNodes[node].Role.BeginStop();

    /// <summary>The client asks all its servers for their roles, as after a notice.</summary>
    public void AskAll() => Reconfigure(asksForRoles: true);

    public void Advance()
    {
        Now += Step;
        _claims = [.. Running.Select(connection => new NodeClaims(connection.Node, connection.Role.Claims))];
        _vouches.Clear();
        foreach (var (node, claims) in _claims)
            if (claims.HasFlag(Claims.Waiting)) NoteVouchesFor(node);
        if (!_hasStarted || Now % Heartbeat == 0) Beat();
        _hasStarted = true;
        if (habits.IsBusy && _connections.FirstOrDefault(connection => connection?.IsReplica == false) is { } primary) Send(primary);
        foreach (var connection in Running.ToList()) Serve(connection);
        if (Primaries.Any() || !Reached.Any()) _hadPrimaryAt = Now;
        LongestWithoutPrimary = Math.Max(LongestWithoutPrimary, Now - _hadPrimaryAt);
    }

    private void NoteVouchesFor(Guid waiter)
    {
        foreach (var primary in Running.Where(connection => connection.Role.VouchesFor(waiter))) _vouches.Add((primary.Node, waiter));
    }

    private void Beat()
    {
        for (int i = 0; i < addresses.Length; i++)
        {
            if (_connections[i] is not { } connection) Connect(i);
            else if (Now - connection.UnansweredSince > 4 * habits.Timeout) Lose(connection);
            else if (Now - connection.AskedAt >= RoleCheck) Ask(connection);
            else if (Now - connection.SentAt >= habits.KeepAlive) Send(connection);
        }
    }

    private void Connect(int address)
    {
        var node = addresses[address][random.Next(addresses[address].Length)];
        if (Unreachable.Contains(node)) return;
        var connection = new Connection(node, new ClientRole(node, Now), random.Next(Tick / Step) * Step);
        _connections[address] = _atNodes[node] = connection;
        Ask(connection);
    }

    private void Lose(Connection connection)
    {
        int address = Array.IndexOf(_connections, connection);
        _connections[address] = null;
        Connect(address);
        Reconfigure(asksForRoles: false);
    }

    private void Reconfigure(bool asksForRoles)
    {
        bool waits = _connections.Any(connection => connection is { IsReplica: null } or { UnansweredSince: not null });
        if (waits && Now < _waitsUntil) return;
        _waitsUntil = Now + habits.Timeout;
        foreach (var connection in _connections.OfType<Connection>().Where(connection => connection.IsReplica is not null))
        {
            if (asksForRoles) Ask(connection);
            else Send(connection);
        }
    }

    private void Ask(Connection connection)
    {
        connection.AskedAt = Now;
        Send(connection);
        if (connection.BrokenAt is null) connection.Role.Ask(Now);
    }

    private void Send(Connection connection)
    {
        connection.SentAt = Now;
        if (connection.BrokenAt is null) connection.LastWord = Now;
        else connection.UnansweredSince ??= Now;
    }

    private void Serve(Connection connection)
    {
        var role = connection.Role;
        if (!habits.HasProxy && Now - connection.BrokenAt >= Probes) _atNodes.Remove(connection.Node);
        bool ticks = Now % Tick == connection.TickPhase;
        bool isAsked = role.Claims.HasFlag(Claims.Waiting);
        if (!ticks && !isAsked) return;
        if (connection.HasEnded)
        {
            _atNodes.Remove(connection.Node);
            return;
        }

        NodeClaims[] others = [.. _claims.Where(claims => claims.Node != connection.Node)];
        foreach (ref var other in others.AsSpan())
            if (isAsked && _vouches.Contains((other.Node, connection.Node))) other = other with { Claims = other.Claims | Claims.Vouches };
        role.Observe(Now, connection.LastWord, Leader, others);
        if (isAsked && role.CanAnswer) Answer(connection);
        if (ticks) Carry(role.Tick(), connection);
    }

    private void Answer(Connection connection)
    {
        connection.Role.Answer();
        if (connection.BrokenAt is not null) return;
        bool isNew = connection.IsReplica is null;
        connection.IsReplica = connection.Role.ToldReplica;
        if (connection.IsReplica == true) ReplicaAnswers++;
        if (isNew) Reconfigure(asksForRoles: false);
    }

    private void Carry(Prompt prompt, Connection connection)
    {
        if (prompt == Prompt.Close) _atNodes.Remove(connection.Node);
        if (prompt == Prompt.None || connection.BrokenAt is not null) return;
        Prompts++;
        if (prompt == Prompt.Close && connection.IsReplica == false) ClosedPrimaries++;
        if (prompt == Prompt.Close) Lose(connection);
        else if (!habits.IsDeaf && Now >= _ignoresUntil) Reconfigure(asksForRoles: true);
    }

    private sealed class Connection(Guid node, ClientRole role, int tickPhase)
    {
        public Guid Node => node;

        public ClientRole Role => role;

        public int TickPhase => tickPhase;

        /// <summary>What the client believes. Null during the handshake.</summary>
        public bool? IsReplica { get; set; }

        public long? BrokenAt { get; set; }

        /// <summary>Its node withdraws the claims at its next look.</summary>
        public bool HasEnded { get; set; }

        public long? UnansweredSince { get; set; }

        public long PausedUntil { get; set; }

        public long LastWord { get; set; }

        public long SentAt { get; set; }

        public long AskedAt { get; set; }
    }
}
