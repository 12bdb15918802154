using System.Net;
using Cluster.Commands.Placement;
using Cluster.Replication;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Diagnostics;
using Cluster.Server.Redis.PubSub;
using Cluster.Server.Settings;
using Cluster.Server.Users;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Batches.Sessions;

namespace Cluster.Server.Redis;

/// <summary>Per-connection client state. Accessed only by the connection's reader.</summary>
internal sealed class ClientSession(long id, EndPoint? remote, EndPoint? local)
{
    public long Id { get; } = id;

    public string Remote { get; } = remote?.ToString() ?? "?";

    public string Local { get; } = local?.ToString() ?? "?";

    public DateTimeOffset Since { get; } = TimeProvider.System.GetUtcNow();

    /// <summary>The client has authenticated, or no password is required.</summary>
    public bool IsKnown { get; set; }

    /// <summary>The node could not judge its password yet. The rest of its handshake must not call that password missing.</summary>
    public bool WasSignInPostponed { get; set; }

    /// <summary>What it has signed in with, for <see cref="Access.SignIns.ReviewSignIn"/>.</summary>
    public string PasswordHash { get; set; } = "";

    public int AccessGeneration { get; set; }

    /// <summary>It waits for a change of the cluster's users, and gets the reply even if that deletes its own.</summary>
    public bool ChangesUsers { get; set; }

    /// <summary>The default user until the client authenticates as another.</summary>
    public User User { get; set; } = null!;

    public int Database { get; set; }

    /// <summary>Its last SELECT was refused. Some libraries ignore the error, and must not reach another database's keys.</summary>
    public bool LacksDatabase { get; set; }

    public ReplyMode Replies { get; set; }

    /// <summary>CLIENT NO-EVICT: it stays open when all clients together hold too much memory.</summary>
    public bool NoEvict { get; set; }

    /// <summary>CLIENT NO-TOUCH.</summary>
    public bool NoTouch { get; set; }

    public string Name
    {
        get;
        set => (field, IsNamedPerNode) = (value, value.EndsWith(":per-node", StringComparison.OrdinalIgnoreCase));
    } = "";

    /// <summary>Its name declares it a cluster client. Every client library can send a name on all its connections.</summary>
    public bool IsNamedPerNode { get; private set; }

    /// <summary>CLIENT CAPA REDIRECT. Every node takes writes, so only the filters of CLIENT look at it.</summary>
    public bool FollowsRedirects { get; set; }

    public string LibraryName { get; set; } = "";

    public string LibraryVersion { get; set; } = "";

    /// <summary>What people know it by, as it was when that was first needed. At most 255 characters of ASCII.</summary>
    public string Description => field ??= Remote + string.Concat(
        new (string Field, string Value)[] { ("name", Name), ("lib", LibraryName) }.Where(part => part.Value != "")
            .Select(part => $" {part.Field}={SampleKey.Printable(part.Value)}"));

    public CommandCounts Counts { get; } = new();

    /// <summary>The <see cref="CommandSpec.Number"/> of its last command; -1 before the first and after an unknown one.</summary>
    public int LastCommand { get; set; } = -1;

    /// <summary>Null until the connection runs.</summary>
    public RespConnection? Connection { get; set; }

    /// <summary>Sets the silence after which TCP looks whether the client is still there. Null without a socket.</summary>
    public Action<TimeSpan>? ProbeWhenSilent { get; set; }

    /// <summary>Null while CLIENT TRACKING is off.</summary>
    public Tracker? Tracker { get; set => (field, HasNeverTracked) = (value, HasNeverTracked && value is null); }

    /// <summary>Null before the first blocking command on keys.</summary>
    public BlockingKeys? BlockingKeys { get; set; }

    public bool IsMonitor { get; set; }

    /// <summary>It is inside this process, so it cannot follow MOVED.</summary>
    public bool IsNeverRedirected { get; set; }

    public KeyScope Scope { get; set; }

    /// <summary>It has sent a command to a shard.</summary>
    public bool HasUsedShards { get; set; }

    /// <summary>What all connections of one client of StackExchange.Redis share. Null unless this one is steered.</summary>
    internal Guid? MultiplexerId { get; set; }

    /// <summary>It has sent INFO REPLICATION, which that library does only on its connection for commands.</summary>
    internal bool HasAskedForRole { get; set; }

    /// <summary>It sent CLUSTER NODES before any command on keys, as StackExchange.Redis and `redis-cli --cluster` do.</summary>
    public bool BeganWithNodes { get; set; }

    /// <summary>When it connected, or last sent CLUSTER NODES: <see cref="Environment.TickCount64"/>.</summary>
    public long MapSeenAt { get; set; } = Environment.TickCount64;

    public bool HasNodeScope => Scope == KeyScope.Auto ? IsNamedPerNode : Scope == KeyScope.Node;

    /// <summary>Counts also follow a guess. SCAN never does: a program that lists the keys of one node would miss the others.</summary>
    public bool CountsPerNode => HasNodeScope || (Scope == KeyScope.Auto && BeganWithNodes);

    /// <summary>2, or 3 after HELLO 3.</summary>
    public int Protocol { get; set; } = 2;

    /// <summary>Set by READONLY: the local replica serves reads, which are committed but may be stale.</summary>
    public bool ReadOnly { get; set; }

    /// <summary>The node's setting has chosen <see cref="ReadOnly"/>, and not the client.</summary>
    internal bool IsReadOnlyUnasked { get; set; }

    /// <summary>A replica that may lag by more than this rejects READONLY reads. Zero means no limit.</summary>
    public TimeSpan MaxStaleness { get; set; }

    /// <summary>The highest LSN passed to CLUSTER WAITBOOKMARK per shard, or null. Reads must not return an older state.</summary>
    private Dictionary<int, long>? _bookmarks;

    /// <summary>The commit policy of this connection's writes.</summary>
    public WritePolicy Policy { get; set; }

    /// <summary>Shards that it has written to, for CLUSTER BOOKMARK; null: none.</summary>
    public System.Collections.BitArray? Written { get; private set; }

    /// <summary>Those that still run, in order.</summary>
    public IEnumerable<int> WrittenOf(ShardMap map) => map.Running.Where(shard => shard < Written?.Length && Written[shard]);

    public void Writes(int shard)
    {
        Written ??= new System.Collections.BitArray(shard + 1);
        if (shard >= Written.Length) Written.Length = shard + 1;
        Written[shard] = true;
    }

    /// <summary>Its writes to a retired shard are in that one's children now, or were rerouted there.</summary>
    public void FollowWrites(ShardMap map)
    {
        for (int shard = 0; shard < Written?.Length; shard++)
            if (Written[shard] && map[shard].Life >= ShardLife.Retired)
                foreach (int child in map.ChildrenOf(shard)) Writes(child);
    }

    /// <summary>Per shard, the leader's term at the first write since the last WAIT that a failover could lose.</summary>
    private Dictionary<int, long>? _unconfirmedTerms;

    public void WritesUnconfirmed(int shard, long term) => (_unconfirmedTerms ??= []).TryAdd(shard, Math.Max(term, 1));

    /// <summary>Returns 0 if there was no such write.</summary>
    public long TakeUnconfirmedTerm(int shard) => _unconfirmedTerms is { } terms && terms.Remove(shard, out long term) ? term : 0;

    public void WaitsFor(int shard, long lsn)
    {
        _bookmarks ??= [];
        _bookmarks[shard] = Math.Max(lsn, BookmarkOf(shard));
    }

    /// <summary>Returns 0 if the shard has no bookmark.</summary>
    public long BookmarkOf(int shard) => _bookmarks?.GetValueOrDefault(shard) ?? 0;

    /// <summary>Makes the connection's writes safe to retry if a leader is lost before it replies.</summary>
    public ConnectionSession Repeatable { get; set; } = null!;

    /// <summary>It has never cached keys. Invalidations and reads of scripts name a session, and could reach its next connection.</summary>
    public bool HasNeverTracked { get; private set; } = true;

    /// <summary>The session and sequence that CLUSTER SESSION assigned to the next write, if any.</summary>
    public NamedWrite NextWrite { get; set; }

    /// <summary>No more commands are accepted. The connection closes after the pending replies.</summary>
    public bool Closing { get; set; }
}
