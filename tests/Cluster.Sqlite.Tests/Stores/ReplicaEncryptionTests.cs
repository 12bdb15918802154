using System.Formats.Tar;
using Cluster.ObjectStores.Age;
using Cluster.Sqlite.Compaction;
using Cluster.Sqlite.Stores;
using Cluster.Storage.Archive.Age;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Sqlite.Tests;

public sealed class ReplicaEncryptionTests : IDisposable
{
    private static readonly string IdentityPath = Fixtures.PathOf("age-cli/identity.txt");
    private static readonly string Identity = File.ReadAllText(IdentityPath);
    private static readonly string Recipient = AgeKeyFile.ParseIdentities(Identity)[0].Recipient.ToString();

    private readonly ReplicaFolder _replica = new();
    private readonly PageHistory _history = new(5);

    public void Dispose() => _replica.Dispose();

    [Fact, Trait("Tier", "2"), Trait("Needs", "age")]
    public async Task No_level_holds_plaintext_and_the_age_tool_decrypts_every_file()
    {
        await using var store = Open([Recipient], [Identity]);
        await store.CheckAsync();
        await PageHistory.PutAsync(store, _history.Next(600));
        await _history.WriteAsync(store, 2);
        var compactor = new ReplicaCompactor(store);
        await compactor.CompactAsync(1);
        await compactor.CompactAsync(2);
        await compactor.SnapshotAsync();
        foreach (var path in Directory.GetFiles(store.Address, "*", SearchOption.AllDirectories))
            Assert.Equal(-1, File.ReadAllBytes(path).AsSpan().IndexOf(PageHistory.Marker));
        var files = await store.ListAllAsync();
        Assert.Equal([0, 0, 0, 1, 2, 9], files.Select(file => file.Level));
        foreach (var file in files)
        {
            var plain = Tool.Run("age", [], "-d", "-i", IdentityPath, _replica.Store.PathOf(file.Level, file.MinTxId, file.MaxTxId));
            Assert.NotEqual(-1, plain.AsSpan().IndexOf(PageHistory.Marker));
            Assert.Equal(file.CreatedAt, LtxDecoder.Verify(new MemoryStream(plain)).Timestamp);
        }

        Assert.Equal(_history.Latest, await _replica.RestoreAsync(store: store));
        await Assert.ThrowsAsync<AgeException>(() => _replica.RestoreAsync(new() { IfReplicaExists = true }));
    }

    [Fact]
    public async Task The_golden_replica_is_restored_and_its_recipients_are_recognized()
    {
        using var golden = new MemoryStream();
        await TarFile.CreateFromDirectoryAsync(Fixtures.PathOf("replica-v1/replica"), golden, includeBaseDirectory: false);
        golden.Position = 0;
        await TarFile.ExtractToDirectoryAsync(golden, Directory.CreateDirectory(_replica.Store.Address).FullName, overwriteFiles: false);
        await Open([Recipient], []).CheckAsync();
        await Assert.ThrowsAsync<AgeException>(() => Open([AgeIdentity.Generate().Recipient.ToString()], []).CheckAsync());
        Assert.Equal(Fixtures.Read("replica-v1/expected.db"), await _replica.RestoreAsync(store: Open([], [Identity])));
    }

    [Theory]
    [InlineData("sample.ltx.age")]
    [InlineData("sample.ltx.armored.age")]
    public void Files_of_the_age_tool_are_decrypted(string name)
    {
        using var plain = new ReplicaKeys([], ["\uFEFF" + Identity.ReplaceLineEndings("\r\n")])
            .Decrypt(File.OpenRead(Fixtures.PathOf($"age-cli/{name}")));
        Assert.Equal(Fixtures.Read($"ltx-v3-block/replica/ltx/0/{3:x16}-{3:x16}.ltx"), plain.ReadAll());
    }

    [Fact, Trait("Tier", "2"), Trait("Needs", "age")]
    public async Task An_encrypted_replica_of_Litestream_03_is_restored()
    {
        Fixtures.CopyReplica("litestream-v03", _replica.Store.Address, file => Tool.Run("age", file, "-r", Recipient));
        Assert.Equal(Fixtures.Database("litestream-v03", "delete"), await _replica.RestoreAsync(store: Open([], [Identity])));
    }

    [Fact]
    public async Task Wrong_keys_are_rejected_before_anything_is_written()
    {
        var other = AgeIdentity.Generate();
        Assert.Throws<AgeException>(() => Open([Recipient[..^1]], []));
        Assert.Throws<AgeException>(() => Open([""], []));
        Assert.DoesNotContain(other.ToSecretText(), Assert.Throws<AgeException>(() => Open([other.ToSecretText()], [])).ToString());
        Assert.Throws<AgeException>(() => Open([Recipient], [other.ToSecretText()]));
        await using var writeOnly = Open([Recipient], []);
        await writeOnly.CheckAsync();
        await _history.WriteAsync(writeOnly, 1);
        Assert.Null(await new ReplicaCompactor(writeOnly).CompactAsync(1));
        await Assert.ThrowsAsync<AgeException>(() => Open([], []).CheckAsync());
        await Assert.ThrowsAsync<AgeException>(() => Open([], [other.ToSecretText()]).CheckAsync());
        await Assert.ThrowsAsync<AgeException>(() => Open([other.Recipient.ToString()], []).CheckAsync());
        await writeOnly.CheckAsync();
        await Open([other.Recipient.ToString()], [other.ToSecretText(), Identity]).CheckAsync();
    }

    [Fact]
    public async Task Identities_of_both_kinds_restore_a_replica_but_write_only_with_a_named_recipient()
    {
        string hybrid = File.ReadAllText(Fixtures.PathOf("age-hybrid/identity.txt"));
        string recipient = AgeKeyFile.ParseIdentities(hybrid)[0].Recipient.ToString();
        await using var both = Open([], [Identity, hybrid]);
        Assert.Contains("mixed", (await Assert.ThrowsAsync<AgeException>(() => both.CheckAsync())).Message);
        Assert.Throws<AgeException>(() => Open([Recipient, recipient], [Identity, hybrid]));

        await _history.WriteAsync(Open([], [Identity]), 2);
        await _history.WriteAsync(Open([recipient], [Identity, hybrid]), 2);
        Assert.Equal(_history.Latest, await _replica.RestoreAsync(store: both));
        await Assert.ThrowsAsync<AgeException>(() => _history.WriteAsync(both, 1));
    }

    [Fact]
    public async Task A_replica_with_plaintext_is_not_continued_with_encryption()
    {
        await _history.WriteAsync(_replica.Store, 1);
        Assert.Contains("unencrypted", (await Assert.ThrowsAsync<AgeException>(() => Open([Recipient], []).CheckAsync())).Message);
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(40, 0)]
    [InlineData(0, 4096)]
    public async Task A_damaged_newest_file_neither_rejects_the_right_keys_nor_admits_wrong_ones(int keptBytes, int zeros)
    {
        await Open([], [Identity]).CheckAsync();
        await _history.WriteAsync(Open([], [Identity]), 2);
        string newest = _replica.PathOf(0, 2, 2);
        File.WriteAllBytes(newest, [.. File.ReadAllBytes(newest).Take(keptBytes), .. new byte[zeros]]);
        await Open([], [Identity]).CheckAsync();
        await Open([Recipient], []).CheckAsync();
        await Assert.ThrowsAsync<AgeException>(() => Open([], []).CheckAsync());
        await Assert.ThrowsAsync<AgeException>(() => Open([], [AgeIdentity.Generate().ToSecretText()]).CheckAsync());
    }

    private IReplicaStore Open(string[] recipients, string[] identities) =>
        ReplicaStore.Open(new ReplicaOptions { Path = _replica.Store.Address, AgeRecipients = recipients, AgeIdentities = identities });
}
