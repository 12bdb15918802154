using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Server.Users;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Control.UserLines;

/// <summary>Loads the ACL file at the start and whenever it changes.</summary>
internal static class AclFileWatch
{
    /// <exception cref="SettingsException">The file is missing or invalid.</exception>
    public static WatchedFile Start(string path, AccessControl access, Action closeRevoked, ILogger log)
    {
        var file = access.File = new AclFile(path, access);
        bool hadPassword = !access.Default.Rules.NeedsNoPassword;
        // The watch starts first, so that no change falls between the two.
        var watch = new WatchedFile(() => Reload(file, closeRevoked, log), path);
        if (file.Load() is { } problem)
        {
            watch.Dispose();
            throw new SettingsException($"{ClientSettings.AclFileKey}: {problem}");
        }

        if (access.Default.Rules is { IsOn: true, NeedsNoPassword: true })
        {
            log.LogWarning("clients need no password, because the user `default` is on and has none{Detail}",
                hadPassword ? $": its line in {path} overrides {ClientSettings.PasswordKey}" : $": add `user default off` to {path}");
        }

        return watch;
    }

    private static string? Reload(AclFile file, Action closeRevoked, ILogger log)
    {
        if (file.Load(onlyIfChanged: true) is { } problem)
        {
            log.LogError("keeping the previous users: {Problem}", problem);
            return problem;
        }

        closeRevoked();
        log.LogInformation("reloaded the users from {File}", file.Path);
        return null;
    }
}
