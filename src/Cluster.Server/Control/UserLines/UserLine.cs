using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Users;

namespace Cluster.Server.Control.UserLines;

/// <summary>The setting that describes a user. Of several, the last one here counts.</summary>
internal enum UserSource
{
    FirstUsers,
    Password,
    AclFile,
}

/// <summary>A user as a node's files describe it.</summary>
internal sealed record UserLine(UserRules Rules, UserSource Source)
{
    public string Hash => Rules.LineHash;

    /// <inheritdoc cref="AccessControl.HasYielded"/>
    public bool HasYielded { get; private init; }

    /// <summary>By name. An unprotected `default`, which Redis writes into its ACL files, only cancels the password.</summary>
    public static Dictionary<string, UserLine> AllOf(UserRules[] firstUsers, AccessControl access)
    {
        var lines = firstUsers.ToDictionary(user => user.Name, user => new UserLine(user, UserSource.FirstUsers));
        bool isDefaultInFile = access.InFile.ContainsKey(AccessControl.DefaultName);
        if (!access.OfPassword.IsOpen && !isDefaultInFile) lines[AccessControl.DefaultName] = new(access.OfPassword, UserSource.Password);
        foreach (var (name, rules) in access.InFile)
        {
            if (name == AccessControl.DefaultName && rules.IsUnprotected) continue;
            lines[name] = new(rules, UserSource.AclFile) { HasYielded = access.HasYielded(rules) };
        }

        return lines;
    }

    /// <summary>Makes the stored user what the line says. A password says nothing of the user's rights, so those stay.</summary>
    public UserChange ToChange()
    {
        string[] rules = Source == UserSource.Password
            ? ["resetpass", .. Rules.PasswordHashes.Select(hash => "#" + hash)]
            : ["reset", .. Rules.ToString().Split(' ')[2..]];
        return new(Rules.Name, rules, Start: null, StartsWithAllChannels: false);
    }
}
