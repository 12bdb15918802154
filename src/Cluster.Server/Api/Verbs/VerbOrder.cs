using System.Diagnostics;

namespace Cluster.Server.Api.Verbs;

/// <summary>
/// What the program that runs a node gives it, so that a route can run a verb (docs/design/console.md). The process has pipes for its
/// output and its errors.
/// </summary>
internal delegate Process StartVerb(VerbOrder order);

/// <summary>One run of a verb against this node.</summary>
/// <param name="Words">The verb and its options, without the node's address and the archive.</param>
/// <param name="AddressOption">The option that takes the node's address. Null if the verb reaches no node.</param>
internal sealed record VerbOrder(IReadOnlyList<string> Words, string? AddressOption = null)
{
    /// <summary>With which the verb signs in. Null if the caller has shown none.</summary>
    public VerbCredentials? Credentials { get; init; }

    /// <summary>Null if the verb reads no archive.</summary>
    public ArchiveAccess? Archive { get; init; }
}

internal sealed record VerbCredentials(string User, string Password)
{
    public override string ToString() => User;
}

/// <summary>What opens an archive. A verb gets it on its standard input, because others can see its command line.</summary>
/// <param name="Identities">The lines of an age key file.</param>
internal sealed record ArchiveAccess(string Url, string[] Identities, string? AccessKey = null, string? SecretKey = null)
{
    public override string ToString() => nameof(ArchiveAccess);
}
