using System.Text;
using Cluster.Node.Configuration;
using Cluster.Server.Redis.Access;
using Cluster.Server.Settings;
using Cluster.Server.Users;

namespace Cluster.Server.Redis.Shared;

/// <summary>The users that a cluster stores when it forms with a set of defaults.</summary>
internal static class FirstUsers
{
    /// <summary>The node's own users override the listed ones, but an unprotected `default` does not.</summary>
    /// <exception cref="SettingsException">A line is invalid.</exception>
    public static IEnumerable<UserRules> Of(string[] listed, AccessControl access)
    {
        var users = new Dictionary<string, UserRules>();
        foreach (var (index, line) in listed.Index())
        {
            string[] words = Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(line)).Split(' ', StringSplitOptions.RemoveEmptyEntries);
            var user = words is ["user", _, ..] ? UserEditor.Parse(string.Join(' ', words)) : null;
            // The line may hold a password, so it is not quoted.
            if (user is null || !users.TryAdd(user.Name, user))
                throw new SettingsException(
                    $"{ClientSettings.FirstUsersKey}: entry {index + 1}: expected `user NAME RULE ...`, with valid rules and a new name");
        }

        foreach (var own in access.Own)
            if (own.Name != AccessControl.DefaultName || !own.IsUnprotected || !users.ContainsKey(own.Name)) users[own.Name] = own;
        return users.Values;
    }
}
