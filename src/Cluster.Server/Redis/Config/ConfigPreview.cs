using Cluster.Commands.Protocol;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Settings;
using ClusterConnections;

namespace Cluster.Server.Redis.Config;

/// <param name="From">Absent for a password, like <paramref name="To"/>.</param>
/// <param name="NeedsRestart">Each node takes it only at its next start.</param>
internal sealed record SettingEffect(string Name, bool NeedsRestart, string? From = null, string? To = null);

/// <param name="Refusal">Why nothing would be changed.</param>
internal sealed record ConfigEffect(SettingEffect[] Settings, string[] Warnings, string? Refusal = null);

/// <summary>What a CONFIG SET would do. It makes all checks and trials of that command, and stores nothing.</summary>
/// <param name="watch">Null for a port that has no node behind it.</param>
internal sealed class ConfigPreview(RespServices services, SettingsWatch? watch)
{
    public Task<ConfigEffect> OfAsync(CommandArguments arguments)
    {
        if (arguments.Count % 2 != 0) return Task.FromResult(Refused("ERR syntax error"));
        if (StoredSettingCommands.KeyOf(arguments.Text(2)) is null) return Task.FromResult(OfRedisNames(arguments));
        return StoredSettingCommands.Read(services, arguments, out var typed) is { } error
            ? Task.FromResult(Refused(error))
            : OfStoredAsync(typed);
    }

    private static ConfigEffect Refused(string error) => new([], [], RedisError.TextOf(error));

    private async Task<ConfigEffect> OfStoredAsync(Dictionary<string, string> typed)
    {
        if (SettingWarnings.LackOfUnit(typed) is { } lack) return new([], [], lack);
        string[] keys = [.. typed.Keys];
        var (error, values) = await StoredSettingCommands.TryAsync(services, typed, isKeyProven: false).ConfigureAwait(false);
        if (error is not null) return Refused(error);
        var before = SettingValues.OfCluster(services, services.Config.Settings!);
        var after = before.ToDictionary(setting => setting.Key, setting => values.GetValueOrDefault(setting.Key, setting.Value));
        var effects = keys.Select(key =>
            new SettingEffect(key[SettingScopes.Prefix.Length..], !SettingValues.HoldsAtOnce(key), before[key], after[key]));
        return new([.. effects], [.. HarmsOf(values), .. SettingWarnings.OfArchive(keys, before[Protection.ArchiveKey], after)]);
    }

    private ConfigEffect OfRedisNames(CommandArguments arguments)
    {
        if (ConfigCommand.Check(services, arguments, out var changes) is { } error) return Refused(error);
        var values = changes.ToDictionary(change => change.Setting.Name, change => change.Value);
        if (EvictionSettings.RefusalOf(services, values) is { } refusal) return new([], [], refusal);
        var effects = changes.Select(change => change.Setting.Name == AccessSettings.Password
            ? new SettingEffect(change.Setting.Name, NeedsRestart: false)
            : new SettingEffect(change.Setting.Name, NeedsRestart: false, change.Setting.Get(services), change.Value));
        return new([.. effects], [.. HarmsOf(SettingValues.FromRedis(values))]);
    }

    private IEnumerable<string> HarmsOf(Dictionary<string, string> values) =>
        watch?.HarmsOf(values.Where(setting => SettingsWatch.MayStopWrites(setting.Key)).ToDictionary()) ?? [];
}
