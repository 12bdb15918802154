using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;
using Cluster.ObjectStores.Age;
using Cluster.Storage.Archive.Age;
using Cluster.TestSupport;
using Cluster.TestSupport.ObjectStores;
using Xunit;

namespace Cluster.ObjectStores.Tests.Age;

public sealed class AgeTests
{
    private const string KnownIdentity = "AGE-SECRET-KEY-1GFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPQ4EGAEX";
    private const string KnownRecipient = "age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj";

    private static readonly AgeIdentity Identity = AgeIdentity.Parse(KnownIdentity);

    [Fact]
    public void Keys_round_trip_through_their_text_form()
    {
        Assert.Equal(KnownRecipient, Identity.Recipient.ToString());
        Assert.Equal(KnownIdentity, Identity.ToSecretText());
        Assert.Equal(KnownRecipient, AgeRecipient.Parse(KnownRecipient).ToString());
        Assert.Equal(KnownRecipient, AgeIdentity.Parse(KnownIdentity.ToLowerInvariant()).ToString());
        var made = AgeIdentity.Generate();
        Assert.Equal(made.Recipient, AgeIdentity.Parse(made.ToSecretText()).Recipient);
    }

    [Fact]
    public void A_mistyped_key_is_rejected_without_revealing_the_secret()
    {
        foreach (var text in new[] { KnownIdentity, KnownRecipient })
        {
            for (var at = 0; at < text.Length; at++)
            {
                var letters = text.ToCharArray();
                letters[at] = letters[at] == 'q' || letters[at] == 'Q' ? 'p' : char.IsUpper(letters[at]) ? 'Q' : 'q';
                var mistyped = new string(letters);
                var error = text == KnownIdentity
                    ? Assert.Throws<AgeException>(() => AgeIdentity.Parse(mistyped))
                    : Assert.Throws<AgeException>(() => AgeRecipient.Parse(mistyped));
                Assert.Equal(AgeProblem.Key, error.Problem);
                Assert.DoesNotContain("SECRET-KEY-1G", error.Message, StringComparison.Ordinal);
            }
        }

        Assert.Throws<AgeException>(() => AgeIdentity.Parse(KnownRecipient));
        Assert.Throws<AgeException>(() => AgeRecipient.Parse(KnownIdentity));
        Assert.Throws<AgeException>(() => AgeRecipient.Parse(new string('q', 5000)));
        Assert.DoesNotContain("SECRET", Identity.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_key_file_skips_comments_and_reports_the_invalid_line()
    {
        var keys = AgeKeyFile.ParseIdentities(
            File.ReadAllText(ArchiveSamples.Fixture("age-cli", "identity.txt")) + "\r\n\n# another\n" + KnownIdentity);
        Assert.Equal(
            ["age1d89upa598pzydwsn43l2z7q9mf4a6ezgdts0lxn0ltv68gdc7s5sm3zhvm", KnownRecipient], keys.Select(static key => key.ToString()));
        var error = Assert.Throws<AgeException>(() => AgeKeyFile.ParseIdentities($"# one\n{KnownRecipient}\n"));
        Assert.Contains("line 2", error.Message, StringComparison.Ordinal);
        Assert.Throws<AgeException>(() => AgeKeyFile.ParseRecipients("# none\n"));
    }

    [Fact]
    public void Content_round_trips_with_the_expected_encrypted_size()
    {
        var random = new Random(1);
        var other = AgeIdentity.Generate();
        foreach (var length in new[] { 0, 1, 15, 16, 65535, 65536, 65537, 131072, 300_000 })
        {
            var plain = ArchiveSamples.Bytes(random, length);
            var one = Encrypt(plain, Identity.Recipient);
            Assert.Equal(184 + length + (16 * Math.Max(1, (length + 65535) / 65536)), one.Length);
            Assert.Equal(plain, Decrypt(one, Identity));
            Assert.Equal(AgeProblem.NoMatch, Assert.Throws<AgeException>(() => Decrypt(one, other)).Problem);
            var both = Encrypt(plain, Identity.Recipient, other.Recipient);
            Assert.Equal(plain, Decrypt(both, other));
            Assert.Equal(plain, Decrypt(both, AgeIdentity.Generate(), Identity));
        }
    }

    [Fact]
    public void A_damaged_file_yields_only_an_authentic_prefix_and_then_fails()
    {
        var plain = ArchiveSamples.Bytes(new Random(2), 200_000);
        var file = Encrypt(plain, Identity.Recipient);
        var random = new Random(3);
        for (var i = 0; i < 120; i++)
        {
            var damaged = (byte[])file.Clone();
            damaged[random.Next(i % 2 == 0 ? 220 : file.Length)] ^= (byte)(1 << random.Next(8));
            AssertPrefix(damaged);
        }

        for (var i = 0; i < 60; i++)
            AssertPrefix(file[..random.Next(i % 2 == 0 ? 220 : file.Length)]);

        // Truncated at a chunk boundary, a chunk omitted, two swapped, one added.
        const int Head = 184;
        const int Chunk = 65552;
        AssertPrefix(file[..(Head + Chunk)]);
        AssertPrefix([.. file[..Head], .. file[(Head + Chunk)..]]);
        AssertPrefix([.. file[..Head], .. file[(Head + Chunk)..(Head + Chunk + Chunk)], .. file[Head..(Head + Chunk)],
            .. file[(Head + Chunk + Chunk)..]]);
        AssertPrefix([.. file, .. file[^16..]]);

        void AssertPrefix(byte[] damaged)
        {
            var released = new MemoryStream();
            Assert.Throws<AgeException>(() =>
            {
                using var reader = AgeReader.Open(new MemoryStream(damaged), [Identity]);
                reader.CopyTo(released);
            });
            Assert.True(plain.AsSpan().StartsWith(released.ToArray()));
            Assert.True(released.Length < plain.Length);
        }
    }

    [Fact]
    public void An_unfinished_file_is_rejected()
    {
        var target = new MemoryStream();
        using (var writer = new AgeWriter(target, [Identity.Recipient]))
            writer.Write(new byte[70_000]);
        Assert.Equal(AgeProblem.Payload, Assert.Throws<AgeException>(() => Decrypt(target.ToArray(), Identity)).Problem);
    }

    [Theory]
    [InlineData("empty.age", 0)]
    [InlineData("zero64k.age", 65536)]
    public void Files_of_the_age_tool_are_read(string name, int zeros)
    {
        var identities = AgeKeyFile.ParseIdentities(File.ReadAllText(ArchiveSamples.Fixture("age-cli", "identity.txt")));
        Assert.Equal(new byte[zeros], Decrypt(File.ReadAllBytes(ArchiveSamples.Fixture("age-cli", name)), [.. identities]));
    }

    [Fact]
    public void A_post_quantum_key_of_the_age_tool_reads_its_file_and_cannot_be_mixed_with_others()
    {
        var text = File.ReadAllText(ArchiveSamples.Fixture("age-hybrid", "identity.txt"));
        var identity = Assert.Single(AgeKeyFile.ParseIdentities(text));
        Assert.Contains($"# public key: {identity.Recipient}\n{identity.ToSecretText()}\n", text, StringComparison.Ordinal);
        Assert.Equal(new byte[100], Decrypt(File.ReadAllBytes(ArchiveSamples.Fixture("age-hybrid", "zero100.age")), Identity, identity));

        var file = Encrypt([1, 2, 3], AgeRecipient.Parse($"{identity.Recipient}"));
        Assert.Equal([1, 2, 3], Decrypt(file, identity));
        Assert.Equal(AgeProblem.NoMatch, Assert.Throws<AgeException>(() => Decrypt(file, Identity)).Problem);
        for (var at = 0; at < file.Length; at += 23)
            Assert.Throws<AgeException>(() => Decrypt([.. file[..at], (byte)(file[at] ^ 2), .. file[(at + 1)..]], identity));
        Assert.Contains("mixed", Assert.Throws<AgeException>(() => Encrypt([], identity.Recipient, Identity.Recipient)).Message);
        Assert.Contains("1959", Assert.Throws<AgeException>(() => AgeRecipient.Parse($"{identity.Recipient}"[..^1])).Message);
    }

    [Fact, Trait("Tier", "2"), Trait("Needs", "age")]
    public void The_age_tool_reads_a_file_for_a_post_quantum_key()
    {
        var keys = ArchiveSamples.Fixture("age-hybrid", "identity.txt");
        var plain = ArchiveSamples.Bytes(new Random(5), 70_000);
        var file = Encrypt(plain, AgeKeyFile.ParseIdentities(File.ReadAllText(keys))[0].Recipient);
        Assert.Equal(plain, Tool.Run(Environment.GetEnvironmentVariable("CLUSTER_AGE") ?? "age", file, "-d", "-i", keys));
    }

    [Fact, Trait("Tier", "2"), Trait("Needs", "age")]
    public void Files_round_trip_with_the_age_tool_in_both_directions()
    {
        var folder = Directory.CreateTempSubdirectory("cluster-age-").FullName;
        try
        {
            var keys = Path.Combine(folder, "keys");
            Tool.Run("age-keygen", [], "-o", keys);
            var theirs = AgeKeyFile.ParseIdentities(File.ReadAllText(keys))[0];
            var plain = ArchiveSamples.Bytes(new Random(4), 150_000);
            Assert.Equal(plain, Tool.Run("age", Encrypt(plain, Identity.Recipient, theirs.Recipient), "-d", "-i", keys));
            Assert.Equal(plain, Decrypt(Tool.Run("age", plain, "-r", theirs.ToString(), "-r", KnownRecipient), Identity));
            Assert.Equal([], Tool.Run("age", Encrypt([], theirs.Recipient), "-d", "-i", keys));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    /// <summary>The project's own vectors (C2SP/CCTV).</summary>
    [Fact, Trait("Tier", "2"), Trait("Data", "age-testkit")]
    public void The_official_test_vectors_give_their_expected_results()
    {
        var judged = 0;
        foreach (var path in Directory.EnumerateFiles(OutsideData.PathOf("age-testkit")))
        {
            var (fields, file) = Vector(File.ReadAllBytes(path));
            var identities =
                fields.Where(static field => field.Name == "identity").Select(static field => AgeIdentity.Parse(field.Value)).ToArray();
            var released = new MemoryStream();
            string verdict;
            try
            {
                Stream source = new MemoryStream(file);
                using var reader = AgeReader.Open(fields.Contains(("armored", "yes")) ? new AgeArmorReader(source) : source, identities);
                reader.CopyTo(released);
                verdict = "success";
            }
            catch (AgeException error)
            {
                verdict = error.Problem switch
                {
                    AgeProblem.NoMatch => "no match",
                    AgeProblem.Authentication => "HMAC failure",
                    AgeProblem.Payload => "payload failure",
                    AgeProblem.Armor => "armor failure",
                    _ => "header failure",
                };
            }

            Assert.Equal(
                (Path.GetFileName(path), fields.First(static field => field.Name == "expect").Value), (Path.GetFileName(path), verdict));
            // For damaged content the reference implementation returns one more chunk, because it retries a failed chunk as the last one.
            foreach (var (_, hash) in fields.Where(field => field.Name == "payload" && verdict == "success"))
                Assert.Equal(
                    (Path.GetFileName(path), hash),
                    (Path.GetFileName(path), Convert.ToHexStringLower(SHA256.HashData(released.ToArray()))));
            judged++;
        }

        Assert.Equal(98, judged);
    }

    private static (List<(string Name, string Value)> Fields, byte[] File) Vector(byte[] bytes)
    {
        var fields = new List<(string, string)>();
        for (var at = 0; ;)
        {
            var end = Array.IndexOf(bytes, (byte)'\n', at);
            if (end == at)
            {
                var file = bytes[(end + 1)..];
                if (!fields.Contains(("compressed", "zlib")))
                    return (fields, file);
                using var zlib = new ZLibStream(new MemoryStream(file), CompressionMode.Decompress);
                var plain = new MemoryStream();
                zlib.CopyTo(plain);
                return (fields, plain.ToArray());
            }

            var parts = Encoding.UTF8.GetString(bytes, at, end - at).Split(": ", 2);
            fields.Add((parts[0], parts[1]));
            at = end + 1;
        }
    }

    private static byte[] Encrypt(byte[] plain, params AgeRecipient[] recipients)
    {
        var target = new MemoryStream();
        using var writer = new AgeWriter(target, recipients);
        for (var at = 0; at < plain.Length; at += 40_000)
            writer.Write(plain, at, Math.Min(40_000, plain.Length - at));
        writer.Finish();
        return target.ToArray();
    }

    private static byte[] Decrypt(byte[] file, params AgeIdentity[] identities)
    {
        using var reader = AgeReader.Open(new MemoryStream(file), identities);
        var plain = new MemoryStream();
        reader.CopyTo(plain);
        return plain.ToArray();
    }
}
