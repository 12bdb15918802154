using Cluster.Commands.Access;
using Cluster.Server.Settings;
using Cluster.Server.Users;

namespace Cluster.Server.Control.UserLines;

/// <summary>The users that a cluster stores when it forms.</summary>
internal static class FirstUsers
{
    /// <summary>Those that the node's files describe, and `default` in any case.</summary>
    /// <exception cref="SettingsException">A line is invalid.</exception>
    public static IEnumerable<UserRules> Of(string[] listed, AccessControl access)
    {
        var users = UserLine.AllOf(Parse(listed), access).ToDictionary(user => user.Key, user => user.Value.Rules);
        users.TryAdd(AccessControl.DefaultName, access.OwnDefault);
        return users.Values;
    }

    /// <param name="listed">The value of cluster.resp.first-users.</param>
    /// <exception cref="SettingsException">A line is invalid.</exception>
    public static UserRules[] Parse(string[] listed)
    {
        var users = new Dictionary<string, UserRules>();
        foreach (var (index, line) in listed.Index())
        {
            string[] words = AclText.FromUnicode(line).Split(' ', StringSplitOptions.RemoveEmptyEntries);
            var user = words is ["user", _, ..] ? UserEditor.Parse(string.Join(' ', words)) : null;
            // The line may hold a password, so it is not quoted.
            if (user is null || !users.TryAdd(user.Name, user))
                throw new SettingsException(
                    $"{ClientSettings.FirstUsersKey}: entry {index + 1}: expected `user NAME RULE ...`, with valid rules and a new name");
        }

        return [.. users.Values];
    }
}
