using System.Security.Cryptography;
using System.Text;
using Cluster.Commands.Access;

namespace Cluster.Server.Users;

/// <summary>One state of a user. Immutable. Texts hold one character per byte (Latin-1).</summary>
/// <param name="PasswordHashes">SHA-256 in lower-case hexadecimal.</param>
/// <param name="SkipsSanitizing">A flag of Redis that is only remembered.</param>
internal sealed record UserRules(bool IsOn, bool NeedsNoPassword, string[] PasswordHashes, bool SkipsSanitizing, Permissions Permissions)
{
    public string Name => Permissions.User;

    public HttpGrant[] Grants { get; init; } = [];

    /// <summary>It may run every command on every key, and so could give itself any right.</summary>
    public bool HasAllRights { get; } = Permissions.Selectors.Any(selector =>
        selector.Copy() is var wider && wider.Apply("allchannels") is null && wider.AllowsEverything);

    /// <summary>Anybody can act as this user.</summary>
    public bool IsOpen => IsOn && NeedsNoPassword;

    public bool IsUnprotected => IsOpen && HasAllRights;

    public string[] Flags =>
    [
        IsOn ? "on" : "off",
        .. NeedsNoPassword ? ["nopass"] : Array.Empty<string>(),
        SkipsSanitizing ? "skip-sanitize-payload" : "sanitize-payload",
    ];

    /// <summary>The hash of its line.</summary>
    public string LineHash => HashOf(Encoding.Latin1.GetBytes(ToString()));

    /// <summary>A user that is off and may do nothing.</summary>
    public static UserRules Nothing(string name) => new(false, false, [], false, new Permissions(name, [new Selector()]));

    public static UserRules Everything(string name)
    {
        var selector = new Selector();
        selector.Apply("allkeys");
        selector.Apply("allchannels");
        selector.Apply("allcommands");
        return new(IsOn: true, NeedsNoPassword: true, [], SkipsSanitizing: false, new Permissions(name, [selector]));
    }

    public static string HashOf(ReadOnlySpan<byte> password) => Convert.ToHexStringLower(SHA256.HashData(password));

    /// <summary>The time of the comparison does not depend on which hash matches, or on how far.</summary>
    public bool Admits(string passwordHash)
    {
        byte[] shown = Encoding.ASCII.GetBytes(passwordHash);
        bool isKnown = NeedsNoPassword;
        foreach (string hash in PasswordHashes) isKnown |= CryptographicOperations.FixedTimeEquals(shown, Encoding.ASCII.GetBytes(hash));
        return isKnown && IsOn;
    }

    /// <summary>The user's line in ACL LIST and in the ACL file.</summary>
    public override string ToString() => string.Join(' ', (string[])
    [
        "user", Name, .. Flags, .. PasswordHashes.Select(hash => "#" + hash),
        .. Permissions.Selectors.Select((selector, i) => i == 0 ? $"{selector}" : $"({selector})"),
        .. Grants.Select(grant => grant.ToString()),
    ]);
}
