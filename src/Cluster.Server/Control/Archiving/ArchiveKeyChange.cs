using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Cluster.ObjectStores.Age;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Http.Serving;
using Cluster.Server.Settings;
using Cluster.Storage.Archive.Age;

namespace Cluster.Server.Control.Archiving;

/// <summary>Stores a new recipient for the archive once the caller has decrypted a challenge with its key.</summary>
internal sealed class ArchiveKeyChange(SettingCommit commit)
{
    private readonly byte[] _secret = RandomNumberGenerator.GetBytes(32);

    /// <summary>The recipients in a value of the setting, as the cluster stores it.</summary>
    public static AgeRecipient[] RecipientsIn(string value) => [.. JsonSerializer.Deserialize<string[]>(value)!.Select(AgeRecipient.Parse)];

    /// <summary>Null if whoever can restore today still can after that change of settings.</summary>
    public static string? RefusalWithoutProof(IReadOnlyDictionary<string, string> present, IReadOnlyDictionary<string, string> changes)
    {
        if (!changes.TryGetValue(Protection.RecipientsKey, out string? value) || RecipientsIn(value) is not [_, ..] next) return null;
        return RecipientsIn(present[Protection.RecipientsKey]) is [_, ..] before && before.All(next.Contains)
            ? null
            : "nothing shows that you hold a key of those recipients, and without one nothing could be restored. "
                + "Run `cluster archive rekey --identity FILE` with such a key, and add further recipients afterwards";
    }

    /// <summary>The caller's part.</summary>
    /// <exception cref="AgeException">None of the keys fits.</exception>
    public static string AnswerTo(string challenge, IReadOnlyList<AgeIdentity> identities)
    {
        using var text = new StreamReader(AgeReader.Open(new MemoryStream(Convert.FromBase64String(challenge)), identities));
        return text.ReadToEnd();
    }

    /// <summary>A wrong answer gets the challenge again, because it may have been that of another node.</summary>
    /// <exception cref="RequestRefusedException">The message says why.</exception>
    public async Task<ArchiveKeyDocument> OrderAsync(ArchiveKeyRequest request)
    {
        AgeRecipient[] recipients;
        try
        {
            var recipient = AgeRecipient.Parse(request.Recipient);
            recipients = [recipient, .. (request.Others ?? []).Select(AgeRecipient.Parse)];
            AgeRecipient.CheckTogether(recipients);
            string expected = Convert.ToHexString(HMACSHA256.HashData(_secret, Encoding.ASCII.GetBytes($"{recipient}")));
            if (request.Answer != expected) return new(Encrypt(expected, recipient));
        }
        catch (AgeException e)
        {
            throw RequestRefusedException.Invalid(e.Message);
        }

        await commit(Protection.RecipientsKey, Definition.ListOf(recipients.Select(one => $"{one}"))).ConfigureAwait(false);
        return new();
    }

    private static string Encrypt(string text, AgeRecipient recipient)
    {
        using var encrypted = new MemoryStream();
        using var writer = new AgeWriter(encrypted, [recipient]);
        writer.Write(Encoding.ASCII.GetBytes(text));
        writer.Finish();
        return Convert.ToBase64String(encrypted.ToArray());
    }
}
