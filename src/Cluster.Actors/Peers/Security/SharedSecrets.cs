using System.Security.Cryptography;
using System.Text;
using Akka.Actor.Setup;

namespace Cluster.Actors.Peers.Security;

/// <summary>
/// The cluster's shared secrets. The first signs and all are accepted, which allows a rolling rotation. They can be replaced at run time.
/// Thread-safe.
/// </summary>
internal sealed class SharedSecrets
{
    /// <summary>An observed proof allows a dictionary attack, so a secret must be long.</summary>
    public const int LengthMin = 16;

    public const int ProofBytes = HMACSHA256.HashSizeInBytes;

    private volatile byte[][] _keys = [];

    /// <summary>No secrets: authentication is off.</summary>
    public SharedSecrets()
    {
    }

    public SharedSecrets(string text) => Replace(text);

    /// <summary>Clients' passwords, exactly as given. They may be short, because no proof is made of them.</summary>
    public static SharedSecrets OfPasswords(IEnumerable<string> passwords) =>
        new() { _keys = [.. passwords.Select(Encoding.UTF8.GetBytes)] };

    /// <summary>Splits at white space. In a text of several lines, those that begin with # are comments.</summary>
    public static string[] WordsOf(string text)
    {
        string[] lines = text.Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        var content = lines.Where(line => lines.Length == 1 || !line.StartsWith('#'));
        return [.. content.SelectMany(line => line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries))];
    }

    /// <summary>Whether authentication is required.</summary>
    public bool AreNeeded => _keys.Length > 0;

    /// <summary>SHA-256 in lower-case hexadecimal, as access control keeps passwords.</summary>
    public IEnumerable<string> Hashes => _keys.Select(key => Convert.ToHexStringLower(SHA256.HashData(key)));

    /// <summary>All of them, as <see cref="Replace"/> takes them.</summary>
    internal string Text => string.Join(' ', _keys.Select(Encoding.UTF8.GetString));

    /// <param name="text">Secrets as <see cref="WordsOf"/> splits them. One line of short words is one secret, a passphrase.</param>
    /// <exception cref="FormatException">One is too short.</exception>
    public void Replace(string text)
    {
        text = text.Trim();
        string[] secrets = WordsOf(text);
        if (secrets is ["#", ..]) secrets = []; // only a comment
        else if (secrets.Length > 1 && !text.AsSpan().ContainsAny('\r', '\n') && secrets.All(word => word.Length < LengthMin))
            secrets = [text];
        if (secrets.Any(secret => secret.Length < LengthMin))
            throw new FormatException($"a secret needs at least {LengthMin} characters; `openssl rand -hex 32` generates one");
        _keys = [.. secrets.Select(Encoding.UTF8.GetBytes)];
    }

    /// <summary>HMAC-SHA256 under the first secret.</summary>
    public byte[] Prove(ReadOnlySpan<byte> message) => Prove(_keys[0], message);

    public static byte[] Prove(byte[] secret, ReadOnlySpan<byte> message) => HMACSHA256.HashData(secret, message);

    /// <summary>Returns the secret that matches the proof, or null. The comparison takes constant time.</summary>
    public byte[]? Verify(ReadOnlySpan<byte> message, ReadOnlySpan<byte> proof)
    {
        byte[]? found = null;
        Span<byte> expected = stackalloc byte[ProofBytes];
        foreach (byte[] key in _keys)
        {
            HMACSHA256.HashData(key, message, expected);
            if (CryptographicOperations.FixedTimeEquals(expected, proof)) found = key;
        }

        return found;
    }

    /// <summary>Whether a secret that <see cref="Verify"/> has returned is still among them.</summary>
    internal bool StillHave(byte[] secret)
    {
        foreach (byte[] key in _keys)
            if (key.AsSpan().SequenceEqual(secret)) return true;
        return false;
    }

    /// <summary>Whether the bytes equal one of the secrets, as an HTTP caller sends it.</summary>
    public bool Contain(ReadOnlySpan<byte> shown)
    {
        // Compare hashes, so that timing does not even reveal a secret's length.
        Span<byte> one = stackalloc byte[SHA256.HashSizeInBytes];
        Span<byte> other = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(shown, one);
        bool found = false;
        foreach (byte[] key in _keys)
        {
            SHA256.HashData(key, other);
            found |= CryptographicOperations.FixedTimeEquals(one, other);
        }

        return found;
    }
}

/// <summary>Gives the secrets to the serializer of an ActorSystem, which Akka creates by itself.</summary>
internal sealed class SharedSecretsSetup(SharedSecrets secrets) : Setup
{
    public SharedSecrets Secrets { get; } = secrets;
}
