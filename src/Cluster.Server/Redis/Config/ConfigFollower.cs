using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Redis.Commands;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Redis.Config;

/// <summary>What the Redis port does when the cluster's users or settings change.</summary>
internal sealed class ConfigFollower(RespServices services, ILogger log) : IConfigFollower
{
    private readonly Dictionary<string, string> _applied = [];

    public void CloseRevoked() => ClientKill.CloseRevoked(services, caller: null);

    public void Apply(IReadOnlyDictionary<string, string> settings)
    {
        foreach (var (key, value) in settings)
        {
            if (_applied.GetValueOrDefault(key) == value) continue;
            _applied[key] = value;
            var change = ConfigSettings.Find(key.Split(' ')[0])?.Check(services, value) ?? ConfigChange.Refused("this release lacks it");
            services.Failures.Note($"the cluster's setting {key} does not hold here", change.Apply is null ? $"{change.Refusal}" : null);
            if (change.Apply is { } apply) apply();
            else log.LogWarning("the cluster's setting {Name} = {Value} does not hold on this node: {Cause}", key, value, change.Refusal);
        }

        EvictionSettings.Publish(services);
    }
}
