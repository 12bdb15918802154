using System.Collections.Concurrent;
using System.Text;

namespace Cluster.Node.Resp;

/// <summary>A user as its connections hold it. A change of its rules holds from their next command on.</summary>
internal sealed class User
{
    private volatile UserRules _rules = null!;
    private volatile Permissions? _restrictions;

    public User(UserRules rules) => Rules = rules;

    public UserRules Rules
    {
        get => _rules;
        set => (_rules, _restrictions) = (value, value.Permissions.AllowEverything ? null : value.Permissions);
    }

    /// <summary>Null if the user may do everything. Its commands are then not checked at all.</summary>
    public Permissions? Restrictions => _restrictions;

    public bool IsDeleted { get; set; }
}

/// <summary>The users of one node. Thread-safe.</summary>
internal sealed class AccessControl
{
    public const string DefaultName = "default";
    public const int UsersMax = 10_000;

    private readonly ConcurrentDictionary<string, User> _users = new(StringComparer.Ordinal);
    private readonly Lock _changing = new();

    /// <param name="passwordHashes">Those of the default user. Without any it needs no password.</param>
    public AccessControl(IEnumerable<string> passwordHashes)
    {
        var editor = new UserEditor(DefaultName, null, startsWithAllChannels: true);
        editor.Apply(["on", "nopass", "allkeys", "allcommands", .. passwordHashes.Select(hash => "#" + hash)]);
        _users[DefaultName] = Default = new User(editor.Result);
    }

    public User Default { get; }

    public AclLog Log { get; } = new();

    /// <summary>Null if none is configured.</summary>
    public AclFile? File { get; set; }

    /// <summary>New users and selectors may use all channels.</summary>
    public bool StartsWithAllChannels { get; set; }

    /// <summary>Ordered by name.</summary>
    public UserRules[] All => [.. _users.Values.Select(user => user.Rules).OrderBy(rules => rules.Name, StringComparer.Ordinal)];

    public User? Find(ReadOnlySpan<byte> name) => _users.GetValueOrDefault(Encoding.Latin1.GetString(name));

    /// <summary>Gives a connection the state of a new one.</summary>
    public void SignOut(ClientSession session)
    {
        session.User = Default;
        session.IsKnown = Default.Rules is { IsOn: true, NeedsNoPassword: true };
    }

    /// <summary>Returns null if the name or the password is wrong. The password is hashed in either case.</summary>
    public User? Authenticate(ReadOnlySpan<byte> name, ReadOnlySpan<byte> password)
    {
        string hash = UserRules.HashOf(password);
        return Find(name) is { } user && user.Rules.Admits(hash) ? user : null;
    }

    /// <summary>Applies all rules or none.</summary>
    public RuleError? Set(string name, IReadOnlyList<string> rules)
    {
        lock (_changing)
        {
            var current = _users.GetValueOrDefault(name);
            if (current is null && _users.Count >= UsersMax) return new RuleError(null, $"a node has at most {UsersMax} users");
            var editor = new UserEditor(name, current?.Rules, StartsWithAllChannels);
            if (editor.Apply(rules) is { } error) return error;
            Store(editor.Result);
            return null;
        }
    }

    /// <summary>Its connections may do nothing from now on. The caller closes them.</summary>
    public bool Delete(string name)
    {
        lock (_changing)
        {
            if (name == DefaultName || !_users.TryRemove(name, out var user)) return false;
            user.Rules = UserRules.Nothing(name);
            user.IsDeleted = true;
            return true;
        }
    }

    /// <summary>The default user keeps its rules unless it is listed, so an incomplete list cannot remove its password.</summary>
    public void Replace(IReadOnlyDictionary<string, UserRules> users)
    {
        lock (_changing)
        {
            foreach (var rules in users.Values) Store(rules);
            foreach (string name in _users.Keys.Where(name => !users.ContainsKey(name))) Delete(name);
        }
    }

    private void Store(UserRules rules)
    {
        if (_users.TryGetValue(rules.Name, out var user)) user.Rules = rules;
        else _users[rules.Name] = new User(rules);
    }
}
