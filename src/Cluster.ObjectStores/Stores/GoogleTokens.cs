using System.Text.Json.Nodes;
using Google.Apis.Auth.OAuth2;
using Google.Apis.Auth.OAuth2.Responses;

namespace Cluster.ObjectStores.Stores;

/// <summary>
/// Access tokens from a credentials file, or else from Google's application default credentials. Google's own search for those keeps a
/// failure for the life of the process, so this one looks in the same places, until it has found some. Any thread.
/// </summary>
internal sealed class GoogleTokens(string? named, StoreLocation location)
{
    private const string Scope = "https://www.googleapis.com/auth/cloud-platform";

    /// <summary>Outside Google's cloud, nothing may answer at the address of the metadata server.</summary>
    private static readonly TimeSpan MachineTimeout = TimeSpan.FromSeconds(8);

    private ITokenAccess? _credential;

    /// <summary>The file of credentials that the address or the environment names, or null.</summary>
    public static string? NamedFile(StoreLocation location) =>
        location.Parameters.GetValueOrDefault("credentials") ?? location.Variable("GOOGLE_APPLICATION_CREDENTIALS");

    /// <summary>The library caches a token, and renews it before it expires.</summary>
    public async Task<string> GetAsync(CancellationToken cancellation)
    {
        try
        {
            _credential ??= await LoadAsync(cancellation).ConfigureAwait(false);
            return await _credential.GetAccessTokenForRequestAsync(cancellationToken: cancellation).ConfigureAwait(false);
        }
        catch (TokenResponseException error)
        {
            var problem = (int?)error.StatusCode is >= 400 and <= 404 ? ObjectStoreProblem.Denied : ObjectStoreProblem.Unavailable;
            throw new ObjectStoreException(problem, "open", "gs", $"no token was issued: {error.Error}");
        }
    }

    private async Task<ITokenAccess> LoadAsync(CancellationToken cancellation)
    {
        var file = named ?? LoginFile();
        try
        {
            if (file is null)
                return await OfMachineAsync(cancellation).ConfigureAwait(false);
            var json = await File.ReadAllTextAsync(file, cancellation).ConfigureAwait(false);
            var credential = CredentialFactory.FromJson(json, (string?)JsonNode.Parse(json)?["type"]).CreateScoped(Scope);

            // A service account signs its own tokens, so it needs no further server.
            return credential.UnderlyingCredential is ServiceAccountCredential key ? key.WithUseJwtAccessWithScopes(true) : credential;
        }
        catch (Exception error) when (!cancellation.IsCancellationRequested)
        {
            // The library's message may quote the key, and people put the key itself where its path belongs.
            var reason = file is null ? "no Google credentials were found; set GOOGLE_APPLICATION_CREDENTIALS to the path of a key file"
                : !File.Exists(file) ? "the file that GOOGLE_APPLICATION_CREDENTIALS or the parameter credentials names does not exist"
                : error is UnauthorizedAccessException ? $"{file} is not readable"
                : $"{file} does not hold Google credentials in JSON";
            throw new ObjectStoreException(ObjectStoreProblem.Denied, "open", "gs", reason);
        }
    }

    /// <summary>What <c>gcloud auth application-default login</c> has written, or null.</summary>
    private string? LoginFile()
    {
        var folder = location.Variable("APPDATA") ?? (location.Variable("HOME") is { } home ? Path.Combine(home, ".config") : "");
        var path = Path.Combine(folder, "gcloud", "application_default_credentials.json");
        return folder.Length > 0 && File.Exists(path) ? path : null;
    }

    private async Task<ITokenAccess> OfMachineAsync(CancellationToken cancellation)
    {
        var host = location.Variable("GCE_METADATA_HOST");
        var machine = host is null
            ? new ComputeCredential()
            : new ComputeCredential(new($"http://{host}/computeMetadata/v1/instance/service-accounts/default/token"));
        ITokenAccess credential = GoogleCredential.FromComputeCredential(machine).CreateScoped(Scope);

        // On a machine that is known to be Google's, a slow or failed token is a passing error, and no sign of missing credentials.
        if (host is null && await ComputeCredential.IsRunningOnComputeEngine().WaitAsync(cancellation).ConfigureAwait(false))
            return credential;
        await credential.GetAccessTokenForRequestAsync(cancellationToken: cancellation)
            .WaitAsync(MachineTimeout, location.Retries.Time, cancellation).ConfigureAwait(false);
        return credential;
    }
}
