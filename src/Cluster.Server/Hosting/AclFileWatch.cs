using Cluster.Server.Redis;
using Cluster.Server.Redis.Access;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Hosting;

/// <summary>Loads the ACL file at the start and whenever it changes.</summary>
internal static class AclFileWatch
{
    /// <exception cref="SettingsException">The file is missing or invalid.</exception>
    public static WatchedFile Start(string path, RespServices resp, ILogger log)
    {
        var file = resp.Access.File = new AclFile(path, resp.Access);
        bool hadPassword = !resp.Access.Default.Rules.NeedsNoPassword;
        // The watch starts first, so that no change falls between the two.
        var watch = new WatchedFile(() => Reload(file, resp, log), path);
        if (file.Load() is { } problem)
        {
            watch.Dispose();
            throw new SettingsException($"{ClientSettings.AclFileKey}: {problem}");
        }

        if (resp.Access.Default.Rules is { IsOn: true, NeedsNoPassword: true })
        {
            log.LogWarning("clients need no password, because the user `default` is on and has none{Detail}",
                hadPassword ? $": its line in {path} overrides {ClientSettings.PasswordKey}" : $": add `user default off` to {path}");
        }

        return watch;
    }

    private static string? Reload(AclFile file, RespServices resp, ILogger log)
    {
        if (file.Load(onlyIfChanged: true) is { } problem)
        {
            log.LogError("keeping the previous users: {Problem}", problem);
            return problem;
        }

        ClientKill.CloseRevoked(resp, caller: null);
        log.LogInformation("reloaded the users from {File}", file.Path);
        return null;
    }
}
