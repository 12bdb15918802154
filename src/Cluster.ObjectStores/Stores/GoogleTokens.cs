using System.Text.Json.Nodes;
using Google.Apis.Auth.OAuth2;
using Google.Apis.Auth.OAuth2.Responses;

namespace Cluster.Storage.Archive.Stores;

/// <summary>Access tokens from a credentials file, or else from Google's application default credentials. Any thread.</summary>
internal sealed class GoogleTokens(string? file)
{
    private const string Scope = "https://www.googleapis.com/auth/cloud-platform";

    private ITokenAccess? _credential;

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
        try
        {
            var json = file is null ? null : await File.ReadAllTextAsync(file, cancellation).ConfigureAwait(false);
            var credential = (json is null
                ? await GoogleCredential.GetApplicationDefaultAsync(cancellation).ConfigureAwait(false)
                : CredentialFactory.FromJson(json, (string?)JsonNode.Parse(json)?["type"])).CreateScoped(Scope);

            // A service account signs its own tokens, so it needs no further server.
            return credential.UnderlyingCredential is ServiceAccountCredential key ? key.WithUseJwtAccessWithScopes(true) : credential;
        }
        catch (Exception error) when (error is not OperationCanceledException)
        {
            // The library's message may quote the key, and people put the key itself where its path belongs.
            var reason = file is null ? "no Google credentials were found; set GOOGLE_APPLICATION_CREDENTIALS to the path of a key file"
                : !File.Exists(file) ? "the file that GOOGLE_APPLICATION_CREDENTIALS or the parameter credentials names does not exist"
                : error is UnauthorizedAccessException ? $"{file} is not readable"
                : $"{file} does not hold Google credentials in JSON";
            throw new ObjectStoreException(ObjectStoreProblem.Denied, "open", "gs", reason);
        }
    }
}
