using System.CommandLine;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cluster.Server.Api.Administration;
using Cluster.Server.Api.Joining;
using Cluster.Server.Control.Keys;

namespace Cluster.Node.Verbs.Keys;

/// <summary>The requests of `rotate`, `keep` and `dismiss`. A refusal is an exception, as with <see cref="AdminClient"/>.</summary>
internal sealed class KeysClient(string address, CancellationToken cancellation, GivenAccess? given = null)
{
    private const string TooOld = "runs a release without rotations: upgrade all nodes, and run `cluster level raise`";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    /// <summary>That of the last order.</summary>
    public CredentialsOutcome? CredentialsOutcome { get; private set; }

    public static void WriteAdvice(KeysDocument keys, ParseResult parsed)
    {
        foreach (string advice in keys.Advice) parsed.InvocationConfiguration.Output.WriteLine($"advice: {advice}");
    }

    public Task<KeysDocument> ReadAsync() => AskAsync<KeysDocument>(HttpMethod.Get, KeysEndpoint.Path, TooOld);

    public async Task<KeysDocument> OrderAsync(RotationRequest request)
    {
        var keys = await AskAsync<KeysDocument>(HttpMethod.Post, KeysEndpoint.Path, TooOld, request).ConfigureAwait(false);
        CredentialsOutcome = keys.Credentials;
        return keys;
    }

    public Task<KeysDocument> CancelAsync() => AskAsync<KeysDocument>(
        HttpMethod.Post, KeysEndpoint.CancellationPath, "runs a release that cannot cancel a rotation: upgrade it");

    public Task<KeysDocument> DismissAsync(params string[] topics) =>
        AskAsync<KeysDocument>(HttpMethod.Post, $"{KeysEndpoint.DismissalPath}?topics={string.Join(',', topics)}", TooOld);

    /// <summary>Asks as a node that joins does, so that no second route gives the key away.</summary>
    public async Task<NodeAuthority> FetchAuthorityAsync()
    {
        const string NoAuthority = "has no authority of --listen or `cluster secrets`. Keep the files that its nodes are given";
        var token = await AskAsync<TokenDocument>(HttpMethod.Post, $"{JoinEndpoint.TokenPath}?seconds=120", NoAuthority)
            .ConfigureAwait(false);
        var shown = await AskAsync<AuthorityDocument>(HttpMethod.Get, JoinEndpoint.AuthorityPath, NoAuthority).ConfigureAwait(false);
        var admission = await AskAsync<JoinDocument>(HttpMethod.Post, JoinEndpoint.Path, NoAuthority, new JoinRequest(token.Token))
            .ConfigureAwait(false);
        try
        {
            NodeAuthority.Parse(shown.Certificates + admission.AuthorityKey);
            return new NodeAuthority(shown.Certificates, admission.AuthorityKey);
        }
        catch (CryptographicException e)
        {
            throw new NodeRefusedException($"the node's authority is of no use, or is changing just now: {e.Message}");
        }
    }

    /// <summary>Whether this command, with the trust that it has now, will still connect once the nodes have only the new one.</summary>
    /// <param name="both">The old authority and the new one.</param>
    public bool WillTrust(NodeAuthority both)
    {
        var url = AdminClient.UrlOf(address);
        if (LocalAccess.For(url.IdnHost, url.Port) is not null) return true;
        if (NamedCluster.ReadRoots() is { } named)
            return both.Roots().All(root => named.Any(trusted => trusted.RawDataMemory.Span.SequenceEqual(root.RawDataMemory.Span)));
        if (url.Scheme != Uri.UriSchemeHttps) return true;
        using var chain = new X509Chain();
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.DisableCertificateDownloads = true;
        chain.ChainPolicy.VerificationFlags = X509VerificationFlags.IgnoreNotTimeValid;
        chain.ChainPolicy.ExtraStore.AddRange(both.Roots());
        return both.Roots().All(chain.Build);
    }

    public Task<T> AskAsync<T>(HttpMethod method, string target, string? ifAbsent = null, object? document = null) =>
        AdminClient.AskAsync<T>(AdminClient.RootOf(address), method, target, Patience, cancellation, ifAbsent, document, given);
}
