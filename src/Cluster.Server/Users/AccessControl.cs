using System.Collections.Concurrent;
using System.Text;
using Cluster.Actors.Peers.Security;

namespace Cluster.Server.Users;

/// <summary>The users in force on a node: its own, and over them those that the cluster keeps. Thread-safe.</summary>
internal sealed class AccessControl
{
    public const string DefaultName = "default";
    public const int UsersMax = 10_000;
    public const string BehindText = "this node waits for the meta shard to confirm the users: start a majority of the nodes";

    private readonly ConcurrentDictionary<string, User> _users = new(StringComparer.Ordinal);
    private readonly Lock _changing = new();
    private readonly Dictionary<string, UserRules> _own = [];

    /// <summary>By name, the hash of an own line whose user the cluster has stored. It does not bring a deleted user back (M80).</summary>
    private readonly Dictionary<string, string> _yielded = [];

    private Dictionary<string, UserRules> _shared = [];
    private volatile IReadOnlyDictionary<string, UserRules> _inFile = new Dictionary<string, UserRules>();
    private UserRules? _fallback;
    private int _generation;

    /// <param name="passwordHashes">Those of the default user. Without any it needs no password.</param>
    public AccessControl(IEnumerable<string> passwordHashes)
    {
        var editor = new UserEditor(DefaultName, null, startsWithAllChannels: true);
        editor.Apply(["on", "nopass", "allkeys", "allcommands", .. passwordHashes.Select(hash => "#" + hash)]);
        _users[DefaultName] = Default = new User(_own[DefaultName] = OfPassword = editor.Result);
    }

    /// <summary>Raised after each change, on the thread that made it.</summary>
    public event Action? Changed;

    /// <summary>The cluster's users may have changed while this node was away. Nobody may use data or administer meanwhile (M14).</summary>
    public bool IsBehind { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Why the node could not start with its present user lines, or null.</summary>
    public string? Dispute { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    public User Default { get; }

    /// <summary>The user `default` as cluster.resp.password describes it.</summary>
    public UserRules OfPassword { get; }

    /// <summary>The users of the ACL file, by name. Each load gives a new instance.</summary>
    public IReadOnlyDictionary<string, UserRules> InFile => _inFile;

    /// <summary>It signs in as <see cref="User.SecretHolder"/>.</summary>
    public SharedSecrets? Secret { get; init; }

    public AclLog Log { get; } = new();

    /// <summary>Null if none is configured.</summary>
    public AclFile? File { get; set; }

    /// <summary>New users and selectors may use all channels.</summary>
    public bool StartsWithAllChannels { get; set; }

    /// <summary>Ordered by name.</summary>
    public UserRules[] All => [.. _users.Values.Select(user => user.Rules).OrderBy(rules => rules.Name, StringComparer.Ordinal)];

    public UserRules OwnDefault
    {
        get
        {
            lock (_changing) return _own[DefaultName];
        }
    }

    /// <summary>The users whose configuration on this node has no effect, because the cluster has changed or deleted them.</summary>
    public string[] Overridden
    {
        get
        {
            lock (_changing)
                return [.. _own.Values.Where(own => !own.IsUnprotected && Differs(own)).Select(own => own.Name)];

            bool Differs(UserRules own) =>
                _shared.TryGetValue(own.Name, out var kept) ? kept.ToString() != own.ToString() : HasYielded(own);
        }
    }

    /// <summary>What the user would be if the cluster did not keep it.</summary>
    public UserRules? Unshared(string name)
    {
        lock (_changing)
        {
            if (name == DefaultName) return (_own[name].IsUnprotected ? _fallback : null) ?? _own[name];
            return _own.GetValueOrDefault(name) is { } own && !HasYielded(own) ? own : null;
        }
    }

    /// <summary>The cluster has stored that user since this node has had that line.</summary>
    public bool HasYielded(UserRules line)
    {
        lock (_changing) return _yielded.TryGetValue(line.Name, out string? hash) && hash == line.LineHash;
    }

    /// <summary>What <see cref="HasYielded"/> said before this start. It precedes the first load of the ACL file.</summary>
    public void RememberYielded(string name, string lineHash)
    {
        lock (_changing) _yielded[name] = lineHash;
    }

    public User? Find(ReadOnlySpan<byte> name) => _users.GetValueOrDefault(Encoding.Latin1.GetString(name));

    /// <summary>Rises with each <see cref="RecheckSignIns"/>.</summary>
    public int Generation => Volatile.Read(ref _generation);

    /// <summary>A connection outlives its password, as in Redis. That must not hold for one that outdated users have let in.</summary>
    public void RecheckSignIns() => Interlocked.Increment(ref _generation);

    /// <summary>Unlike a password, a secret ends with all that was signed in with it. The caller closes those connections.</summary>
    public void NoteNewSecrets() => Changed?.Invoke();

    /// <summary>Returns null if the name or the password is wrong. The password is hashed in either case.</summary>
    public User? Authenticate(ReadOnlySpan<byte> name, ReadOnlySpan<byte> password)
    {
        string hash = UserRules.HashOf(password);
        if (Find(name) is { } user && user.Rules.Admits(hash)) return user;
        return Ascii.Equals(name, User.SecretName) && Secret?.Contain(password) == true ? User.SecretHolder : null;
    }

    /// <summary>The default user keeps its rules unless it is listed, so an incomplete list cannot remove its password.</summary>
    public void Replace(IReadOnlyDictionary<string, UserRules> users)
    {
        lock (_changing)
        {
            foreach (string name in _own.Keys.Where(name => name != DefaultName)) _own.Remove(name);
            foreach (var (name, rules) in users) _own[name] = rules;
            foreach (string name in _yielded.Keys.Where(name => !users.ContainsKey(name))) _yielded.Remove(name);
            _inFile = users;
            Enforce(_users.Keys.Union(_own.Keys));
        }
    }

    /// <summary>Replaces the users that the cluster keeps.</summary>
    /// <param name="fallback">Stands in for this node's own default user while that is unprotected.</param>
    public void Share(IEnumerable<UserRules> users, UserRules? fallback)
    {
        lock (_changing)
        {
            (_shared, _fallback) = (users.ToDictionary(rules => rules.Name), fallback);
            Enforce(_users.Keys.Union(_shared.Keys));
        }
    }

    private void Enforce(IEnumerable<string> names)
    {
        foreach (string name in names)
        {
            if (name != DefaultName && _shared.ContainsKey(name) && _own.TryGetValue(name, out var own)) _yielded[name] = own.LineHash;
            var rules = _shared.GetValueOrDefault(name) ?? Unshared(name);
            if (rules is not null) _users.GetOrAdd(name, _ => new User(rules)).Rules = rules;
            else if (_users.TryRemove(name, out var user)) (user.Rules, user.IsDeleted) = (UserRules.Nothing(name), true);
        }

        Changed?.Invoke();
    }
}
