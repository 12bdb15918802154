using System.Security.Cryptography;
using System.Text;
using Amazon.Runtime.CredentialManagement;
using Cluster.Storage.Archive.Stores;

namespace Cluster.ObjectStores.Stores;

/// <summary>Tells whether two openings of a store have the same credentials, wherever each has found them.</summary>
internal static class CredentialsDigest
{
    /// <summary>Of those that the store would get now. Null if only the cloud's library knows them, as with a role.</summary>
    /// <param name="location">Null for a folder.</param>
    public static string? Of(StoreLocation? location, StoreKeys keys)
    {
        var found = keys.SecretKey is null && location is not null ? LookUp(location) : keys;
        return found.SecretKey is null
            ? null
            : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{found.AccessKey}\n{found.SecretKey}")));
    }

    private static StoreKeys LookUp(StoreLocation location) => location.Scheme switch
    {
        "s3" => OfAws(location),
        "abs" => new(null, AzureConnection.SecretOf(location)),
        "gs" => new(null, TextOf(GoogleTokens.NamedFile(location))),
        _ => new(null, null),
    };

    /// <summary>In the order of the SDK's search.</summary>
    private static StoreKeys OfAws(StoreLocation location)
    {
        var variables = new StoreKeys(location.Variable("AWS_ACCESS_KEY_ID"), location.Variable("AWS_SECRET_ACCESS_KEY"));
        if (variables.SecretKey is not null || location.Variable("AWS_WEB_IDENTITY_TOKEN_FILE") is not null)
            return variables;
        try
        {
            var profiles = new CredentialProfileStoreChain(location.Variable("AWS_SHARED_CREDENTIALS_FILE"));
            return profiles.TryGetProfile(location.Variable("AWS_PROFILE") ?? "default", out var profile) && profile.Options.RoleArn is null
                ? new(profile.Options.AccessKey, profile.Options.SecretKey)
                : variables;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or InvalidDataException or ArgumentException)
        {
            // Opening the store reports it.
            return variables;
        }
    }

    private static string? TextOf(string? file)
    {
        try
        {
            return file is null ? null : File.ReadAllText(file);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or ArgumentException)
        {
            // Opening the store reports it.
            return null;
        }
    }
}
