using Cluster.Server.Redis.Access;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Config;
using Cluster.Server.Users;
using Cluster.Shards.Topology;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Redis.Shared;

/// <summary>Puts the cluster's users and settings into force on this node. Not thread-safe.</summary>
internal sealed class SharedCopy(RespServices services, ILogger log)
{
    private readonly Dictionary<string, string> _settings = [];
    private Dictionary<string, UserRules> _usersByLine = [];
    private readonly HashSet<string> _unparsed = [];
    private SharedConfig? _adopted;

    public SharedDocument Document { get; private set; } = new();

    public void AdoptUsers(SharedConfig stored)
    {
        if (stored == _adopted) return;
        (_adopted, Document) = (stored, SharedDocument.Read(stored));
        if (Document.Config is { } config) services.Settings?.Stored = config;
        _usersByLine = Document.Users
            .ToDictionary(user => user.Value, user => _usersByLine.GetValueOrDefault(user.Value) ?? Parse(user.Key, user.Value));
        string unknown = string.Join(", ", Document.Users.Where(user => _unparsed.Contains(user.Value)).Select(user => user.Key));
        services.Failures.Note("users are off here, because this release lacks one of their rules", unknown is "" ? null : unknown);
        services.Access.Share(_usersByLine.Values, Document.Fallback is { } line ? Parse(AccessControl.DefaultName, line) : null);
        ClientKill.CloseRevoked(services, caller: null);
    }

    /// <summary>Some settings spread to other nodes by themselves, so the caller must know that the document is not outdated.</summary>
    public void AdoptSettings()
    {
        foreach (var (key, value) in Document.Settings)
        {
            if (_settings.GetValueOrDefault(key) == value) continue;
            _settings[key] = value;
            var change = ConfigSettings.Find(key.Split(' ')[0])?.Check(services, value) ?? ConfigChange.Refused("this release lacks it");
            services.Failures.Note($"the cluster's setting {key} does not hold here", change.Apply is null ? $"{change.Refusal}" : null);
            if (change.Apply is { } apply) apply();
            else log.LogWarning("the cluster's setting {Name} = {Value} does not hold on this node: {Cause}", key, value, change.Refusal);
        }

        EvictionSettings.Publish(services);
    }

    private UserRules Parse(string name, string line)
    {
        if (UserEditor.Parse(line) is { } rules) return rules;
        _unparsed.Add(line);
        log.LogError("the user {User} is off on this node, because it has a rule that this release lacks", name);
        return UserRules.Nothing(name);
    }
}
