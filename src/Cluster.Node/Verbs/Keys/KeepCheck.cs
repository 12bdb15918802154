using System.Security.Authentication;
using System.Security.Cryptography;
using Cluster.Archive.Restore;
using Cluster.Archive.Verify;
using Cluster.Node.Verbs.Archive;
using Cluster.ObjectStores.Age;
using Cluster.ObjectStores.Stores;
using Cluster.Platform.Files;
using Cluster.Server.Api.Access;
using Cluster.Server.Api.Administration;
using Cluster.Server.Control;
using Cluster.Server.Control.Status;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Http.Documents;
using Cluster.Server.Start;
using Cluster.Storage;
using Cluster.Storage.Archive.Age;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Node.Verbs.Keys;

/// <summary>
/// Uses each part of a folder keep as a client and a restore would. It takes no trust and no password from the environment or from a data
/// folder, because those could work where the copy does not.
/// </summary>
/// <param name="from">In place of the cluster's archive.url.</param>
internal sealed class KeepCheck(KeepFolder keep, string address, string? from, CancellationToken cancellation)
{
    private const string Authority = "authority", SignIn = "sign-in", Archive = "archive";
    private const string Outdated =
        "It is from before a rotation, or of another cluster. On a node's machine, `cluster keep` writes the present authority";

    private readonly List<Finding> _findings = [];

    /// <summary>Null until the authority of the copy has vouched for the node.</summary>
    private GivenAccess? _trust;

    /// <summary>Null until a user has signed in who may administer the cluster.</summary>
    private KeysClient? _administrator;

    private Guid? _cluster;

    public async Task<IReadOnlyList<Finding>> RunAsync()
    {
        await NoteAsync(Authority, ConnectAsync).ConfigureAwait(false);
        string[] passwords = Directory.GetFiles(keep.Folder, Path.GetFileName(keep.PasswordFileOf("*")));
        if (passwords is []) _findings.Add(new(SignIn, false, $"{keep.PasswordFileOf(KeepFolder.Administrator)} is missing"));
        foreach (string file in passwords.Order()) await NoteAsync(SignIn, () => SignInAsync(file)).ConfigureAwait(false);
        if (_trust is not null) await NoteAsync(Authority, CompareAuthorityAsync).ConfigureAwait(false);
        await NoteAsync(Archive, OpenArchiveAsync).ConfigureAwait(false);
        return _findings;
    }

    /// <param name="check">Returns what it has proven, and throws what it has not.</param>
    private async Task NoteAsync(string subject, Func<Task<string>> check)
    {
        try
        {
            _findings.Add(new(subject, true, await check().ConfigureAwait(false)));
        }
        catch (Exception e) when (e is NodeRefusedException or ApiErrorException or SettingsException or StorageException or AgeException
            or IOException or UnauthorizedAccessException or CryptographicException)
        {
            _findings.Add(new(subject, false, e.Message.ReplaceLineEndings(" ")));
        }
    }

    private async Task<string> ConnectAsync()
    {
        var trust = new GivenAccess(new NodeAuthority(File.ReadAllText(keep.AuthorityFile), key: null).Roots());
        try
        {
            var client = new KeysClient(address, cancellation, trust);
            _cluster = (await client.AskAsync<PortsDocument>(HttpMethod.Get, PortsDocument.Path).ConfigureAwait(false)).Cluster;
        }
        catch (AuthenticationException)
        {
            throw new NodeRefusedException($"a client with {keep.AuthorityFile} cannot connect to {address}", Outdated);
        }

        _trust = trust;
        return $"a client with {keep.AuthorityFile} connects to {address}";
    }

    private async Task<string> SignInAsync(string file)
    {
        string user = Path.GetFileNameWithoutExtension(file);
        if (_trust is null) throw new NodeRefusedException($"{file} was not tried, because no trusted node has answered");
        var client = new KeysClient(address, cancellation, _trust with { User = user, Password = TextFile.Read(file).Trim() });
        var session = await client.AskAsync<SessionDocument>(HttpMethod.Get, "/api/session").ConfigureAwait(false);
        // A port that needs no credentials ignores wrong ones.
        if (session.User != user) throw new NodeRefusedException($"the node refuses the password of {user}");
        if (session.Rights.Contains("admin")) _administrator ??= client;
        return $"{file} is the password of {user}";
    }

    private async Task<string> CompareAuthorityAsync()
    {
        var present = await AsAdministrator("its key was not compared").FetchAuthorityAsync().ConfigureAwait(false);
        if (!keep.Has(present))
            throw new NodeRefusedException($"{keep.Folder} lacks a certificate or a key of the authority that the nodes have",
                $"`cluster keep --keep {ShellWord.Of(keep.Folder)}` writes them");
        return present.Key is null
            ? $"{keep.AuthorityFile} has the present authority, whose key the nodes lack too"
            : $"{keep.Folder} has the present authority with its key";
    }

    /// <summary>With --from, a cluster that is gone is no obstacle.</summary>
    private async Task<string> OpenArchiveAsync()
    {
        var identities = AgeKeyFile.ParseIdentities(TextFile.Read(keep.ArchiveKeyFile));
        string? url = from;
        string? clusterReach = null;
        if (url is null || _administrator is not null)
        {
            var client = AsAdministrator("its address is unknown (--from gives it)");
            var settings = (await client.AskAsync<ConfigDocument>(HttpMethod.Get, ConfigEndpoint.Path).ConfigureAwait(false)).Settings;
            string ValueOf(string key) => Array.Find(settings, row => row.Key == key)?.Value ?? "";
            string recipients = ValueOf(KeepFolder.RecipientsKey);
            if (recipients != "[]" && !identities.Any(key => recipients.Contains($"{key.Recipient}", StringComparison.Ordinal)))
                throw new NodeRefusedException($"the cluster encrypts its archive for another key than {keep.ArchiveKeyFile}");
            if (from is not null) clusterReach = await RestorableToAsync(client).ConfigureAwait(false);
            url ??= ValueOf(Protection.ArchiveKey);
            if (url.Length == 0) throw new NodeRefusedException("the cluster has none, so nothing can be restored");
        }

        var place = StoreAddress.Parse(url);
        string reach = await ReadNewestAsync(place, identities).ConfigureAwait(false);
        if (string.CompareOrdinal(reach, clusterReach) < 0)
            throw new NodeRefusedException($"{place.Text} ends at {reach}, but the cluster's backup reaches {clusterReach}",
                "It is an old copy, or a store that the cluster has left: `cluster config get archive.url` names the present one");
        return $"{keep.ArchiveKeyFile} opens {place.Text}, which reaches {reach}";
    }

    private static async Task<string?> RestorableToAsync(KeysClient client) =>
        (await client.AskAsync<ClusterStatus>(HttpMethod.Get, ControlPaths.Status).ConfigureAwait(false)).Backup?.RestorableTo;

    /// <returns>The last moment that it can restore, in the form that sorts by time.</returns>
    private async Task<string> ReadNewestAsync(StoreAddress place, IReadOnlyList<AgeIdentity> identities)
    {
        var retries = new RetryPolicy { Attempts = 2 };
        var store = place.OpenForReading(retries);
        await using (store.ConfigureAwait(false))
        {
            var roots = await ArchiveRoots.FindAsync(store, place.Prefix, cancellation).ConfigureAwait(false);
            var archive = new OpenArchive(store, place, ArchiveRoots.Choose(roots, place.Text, _cluster, null), identities, retries);
            await RestoredPast.ReadNewestAsync(archive, cancellation).ConfigureAwait(false);
            var planning = await archive.PlanningAsync(cancellation).ConfigureAwait(false);
            var plan = await planning.PlanAsync(RestoreRequest.Latest, exact: false, cancellation).ConfigureAwait(false);
            return plan.Possible is { } moments
                ? RestorePlanner.Moment(moments.Through)
                : throw new RestoreRefusedException(plan.Problems, planning.Damage);
        }
    }

    private KeysClient AsAdministrator(string consequence) =>
        _administrator ?? throw new NodeRefusedException($"{consequence}, because no administrator has signed in");

    public sealed record Finding(string Subject, bool IsGood, string Text);
}
