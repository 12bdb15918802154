namespace Cluster.Server.Redis.Steering;

/// <summary>How a node makes a client ask for the roles again.</summary>
internal enum Prompt
{
    None,
    Notice,
    Close,
}

/// <summary>
/// The role of this node for one connection of a client (docs/design/client-steering.md). Pure; times are in milliseconds.
/// Invariant: the node says replica only while another is the client's primary, and has word from it that is about as recent as the last
/// word here. Of two primaries only one yields. So a client that reaches a node has a primary.
/// </summary>
internal sealed class ClientRole(Guid self, long openedAt)
{
    /// <summary>A primary claims word or a question for two ticks, so that no other node's tick misses the claim.</summary>
    private const long ClaimLasts = 500;

    /// <summary>Until a connection is this old, claimed word may have come over the connection that it replaces.</summary>
    private const long SettlesAfter = 1000;

    /// <summary>How much older the primary's word may be than that here. With `keepAlive=2` each node gets a PING within 3 s.</summary>
    private const long WordLasts = 4000;

    /// <summary>The library asks all its addresses at once. This is how much later it may reach another node.</summary>
    private const long ShortHold = 250;

    /// <summary>Long enough for a prompt of the primary, or for the connection to settle.</summary>
    private const long LongHold = SettlesAfter + 100;

    /// <summary>The library ignores notices while it connects, and some clients always do. It asks on each new connection.</summary>
    private const int CloseTicks = 6, CloseTicksInDoubt = 32;

    /// <summary>Then a primary no longer expects its rival to yield, and the ids decide.</summary>
    private const int RivalTicksMax = 32;

    /// <summary>The nodes that hold an answer back, and when this one first saw that.</summary>
    private readonly Dictionary<Guid, long> _waiters = [];

    /// <summary>The waiters for which the client has shown since that it still has this connection.</summary>
    private readonly HashSet<Guid> _confirmed = [];

    private Others _others;
    private long _now;
    private long _lastWord;
    private long _askedAt;
    private bool _isWaiting;
    private (Guid Node, long At)? _proof;
    private int _ticksOutdated;
    private NoticeEpisode _notices;
    private bool _stays;

    /// <summary>Until then another node may still see this one's last claim to stay.</summary>
    private long _staysUntil = long.MinValue;

    private bool _isStopping;

    /// <summary>How long this primary has lacked the proof of a later one, as after a pause. An answer does not end that.</summary>
    private int _ticksUnproved;

    /// <summary>One that had no proof when this node said primary too.</summary>
    private Guid? _earlierPrimary;

    /// <summary>A node that has waited for proof, until it says replica.</summary>
    private (Guid Node, int Ticks)? _rival;

    /// <summary>What this node last answered. Null until the first question, which the client's user may have no right to.</summary>
    public bool? ToldReplica { get; private set; }

    /// <summary>The node that should be the client's primary in place of this one. Null if this one should be.</summary>
    public Guid? OtherPrimary { get; private set; }

    /// <summary>The client takes this node for its primary, and has a connection to the leader.</summary>
    public bool CanHandOver => ToldReplica == false && _others.HasLeader;

    public Claims Claims => Claims.Connected | (_isWaiting ? Claims.Waiting : Claims.None) | ClaimsOfPrimary;

    /// <summary>
    /// A client that sees two primaries sets one aside, and has none for a moment if the other then becomes a replica. So an answer waits
    /// briefly for the proof that may be on its way.
    /// </summary>
    public bool CanAnswer => !_isWaiting || OtherPrimary is not null || _now - _askedAt >= Hold;

    /// <summary>The claim <see cref="Claims.Vouches"/>, which is another for each node.</summary>
    public bool VouchesFor(Guid node) => ToldReplica == false && _confirmed.Contains(node);

    private bool IsSettled => _now - openedAt >= SettlesAfter;

    private bool HasRecentProof => _proof?.At >= _lastWord - WordLasts;

    private bool WasJustAsked => _now - _askedAt < ClaimLasts;

    private Claims ClaimsOfPrimary => ToldReplica != false ? Claims.None
        : Claims.Primary | (_now - _lastWord < ClaimLasts ? Claims.Heard : Claims.None) | (WasJustAsked ? Claims.Asked : Claims.None)
            | (_stays ? Claims.Stays : Claims.None);

    /// <summary>Commands wait behind the answer of a primary. So a primary waits only for a leader that is yet to answer.</summary>
    private long Hold => ToldReplica switch
    {
        false => _others is { HasLeader: true, HasPrimary: false } ? ShortHold : 0,
        _ when _others.HasBetter || _others.HasPrimary => LongHold,
        null when !_others.Leads => ShortHold,
        _ => 0,
    };

    /// <param name="lastWord">When this connection last received something.</param>
    /// <param name="others">The nodes in reach that have a connection of this client.</param>
    public void Observe(long now, long lastWord, Guid? leader, ReadOnlySpan<NodeClaims> others)
    {
        (_now, _lastWord) = (now, lastWord);
        ObserveWaiters(others);
        var seen = new Others { Leads = leader == self };
        bool provenStays = false, rivalStays = false;
        foreach (var (node, claims) in others)
        {
            bool isPrimary = claims.HasFlag(Claims.Primary), waits = claims.HasFlag(Claims.Waiting);
            if (waits && !isPrimary && ToldReplica == false && _rival?.Node != node) _rival = (node, 0);
            rivalStays |= _rival?.Node == node && (waits || isPrimary);
            seen.HasBetter |= Outranks(node, leader);
            seen.HasLeader |= node == leader;
            if (!isPrimary || !(claims.HasFlag(Claims.Stays) || YieldsTo(node, leader))) continue;
            seen.Primary = node;
            if (claims.HasFlag(Claims.Vouches) || (claims.HasFlag(Claims.Heard) && IsSettled)) _proof = (node, now);
            provenStays |= _proof?.Node == node;
        }

        if (seen.Primary is null) _earlierPrimary = null;
        if (seen.Primary != _others.Primary) _ticksUnproved = 0;
        if (!provenStays) _proof = null;
        if (seen.Leads || !(seen.HasPrimary || _stays)) _notices = default;
        _notices.Observe(now, lastWord);
        _stays = _notices.IsIgnored && !HasRecentProof && !_isStopping;
        if (_stays) _staysUntil = now + ClaimLasts;
        bool isSure = HasRecentProof && (!IsSettled || _proof?.At >= openedAt + SettlesAfter);
        OtherPrimary = isSure && now >= _staysUntil ? _proof?.Node : null;
        if (!rivalStays) _rival = null;
        _others = seen;
    }

    /// <summary>The client asks for the role.</summary>
    public void Ask(long now)
    {
        if (!_isWaiting) (_isWaiting, _askedAt) = (true, now);
        _confirmed.UnionWith(_waiters.Keys);
        _notices.Ask(now);
    }

    /// <summary>The node will stop, so the client needs another primary.</summary>
    public void BeginStop() => _isStopping = true;

    /// <summary>Sets <see cref="ToldReplica"/>.</summary>
    public void Answer()
    {
        if (ToldReplica != false) _earlierPrimary = OtherPrimary is null ? _others.Primary : null;
        ToldReplica = OtherPrimary is not null;
        (_isWaiting, _askedAt, _ticksOutdated) = (false, _now, 0);
        if (ToldReplica == true) _notices = default;
    }

    /// <summary>
    /// Once per tick. A node prompts while its answer is outdated. A primary also does while proof for a second one lacks. A close would
    /// fail the calls under way, so a primary only sends notices. One that stays goes on with them, because the client may hear again.
    /// </summary>
    public Prompt Tick()
    {
        if (_isWaiting || ToldReplica is not { } toldReplica) return Prompt.None;
        if (toldReplica && !HasRecentProof) return PromptUrgently(_ticksOutdated++);
        if (toldReplica != OtherPrimary is not null) return PromptPatiently(_ticksOutdated++);
        _ticksOutdated = 0;
        if (toldReplica || WasJustAsked) return Prompt.None;
        var rival = _rival;
        if (rival is { } counted) _rival = counted with { Ticks = counted.Ticks + 1 };
        if (_stays && _notices.IsNoticeDue(_now)) return CountNotice();
        if (_others.HasPrimary && _earlierPrimary is null) return PromptPatiently(_ticksUnproved++);
        // Such a notice is not counted, because the library drops it during its handshake with the rival.
        return rival is not null && EndsPause(rival.Value.Ticks) ? Prompt.Notice : Prompt.None;
    }

    /// <summary>
    /// Word that follows the sight of a waiter cannot have come over a connection that the waiter's has replaced. While the library opens
    /// its first connections it sends nothing more, so a new connection only has to be open still.
    /// </summary>
    private void ObserveWaiters(ReadOnlySpan<NodeClaims> others)
    {
        foreach (var waiter in _waiters.Keys)
        {
            if (Waits(waiter, others)) continue;
            _waiters.Remove(waiter);
            _confirmed.Remove(waiter);
        }

        foreach (var (node, claims) in others)
        {
            if (!claims.HasFlag(Claims.Waiting)) continue;
            _waiters.TryAdd(node, _now);
            if (!IsSettled || _lastWord > _waiters[node]) _confirmed.Add(node);
        }
    }

    private static bool Waits(Guid waiter, ReadOnlySpan<NodeClaims> others)
    {
        foreach (var (node, claims) in others)
            if (node == waiter) return claims.HasFlag(Claims.Waiting);
        return false;
    }

    /// <summary>The pause between notices doubles, because the client may ignore them all.</summary>
    private static bool EndsPause(int ticks) => ticks == 0 || int.IsPow2(ticks);

    private Prompt PromptPatiently(int ticks) => EndsPause(ticks) ? CountNotice() : Prompt.None;

    private Prompt CountNotice()
    {
        if (ToldReplica == false) _notices.Add(_now);
        return Prompt.Notice;
    }

    /// <summary>The client may have no primary.</summary>
    private Prompt PromptUrgently(int ticks) =>
        ticks >= (_others.HasPrimary ? CloseTicksInDoubt : CloseTicks) ? Prompt.Close : ticks % 2 == 0 ? Prompt.Notice : Prompt.None;

    /// <summary>
    /// An earlier primary stays, because the library believes that its subscriptions are still at a node that returns as its primary.
    /// </summary>
    private bool YieldsTo(Guid primary, Guid? leader)
    {
        if (self == leader) return false;
        if (primary == leader || ToldReplica != false || primary == _earlierPrimary) return true;
        return Outranks(primary, leader) && !(_rival is { Ticks: < RivalTicksMax } rival && rival.Node == primary);
    }

    /// <summary>The leader ranks first, and the others by their ids.</summary>
    private bool Outranks(Guid node, Guid? leader) => node == leader || (self != leader && node.CompareTo(self) < 0);

    private struct Others
    {
        public bool Leads;
        public bool HasBetter;
        public bool HasLeader;

        /// <summary>One that this node would yield to.</summary>
        public Guid? Primary;

        public readonly bool HasPrimary => Primary is not null;
    }
}
