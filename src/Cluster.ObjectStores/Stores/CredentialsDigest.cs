using System.Security.Cryptography;
using System.Text;
using Cluster.Storage.Archive.Stores;

namespace Cluster.ObjectStores.Stores;

/// <summary>Tells whether two openings of a store have the same credentials, wherever each has found them.</summary>
internal static class CredentialsDigest
{
    /// <summary>Of those that the store would get now. Null if only the cloud's library knows them, as with a role or a profile.</summary>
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
        "s3" => new(location.Variable("AWS_ACCESS_KEY_ID"), location.Variable("AWS_SECRET_ACCESS_KEY")),
        "abs" => new(null, AzureConnection.SecretOf(location)),
        "gs" => new(null, TextOf(GoogleTokens.NamedFile(location))),
        _ => new(null, null),
    };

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
