using System.Formats.Tar;
using System.IO.Compression;
using Cluster.Node.Verbs.Output;
using Cluster.Platform;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Storage.Log;
using Cluster.Storage.Log.Recovery;
using Cluster.Storage.Records;
using Cluster.Storage.State;
using Cluster.Storage.Threading;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Offline;

/// <summary>What verify says about everything in a data folder besides the bytes of the shards' logs.</summary>
public sealed class VerifyVerbTests : IDisposable, ILogListener, IRecordReplay
{
    private static readonly Guid Cluster = Guid.NewGuid();

    private readonly TemporaryFolder _folder = new();
    private readonly WriterPool _pool = new(1);
    private readonly SemaphoreSlim _flushed = new(0);

    public void Dispose()
    {
        _pool.Dispose();
        _flushed.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task A_real_folder_with_slot_history_in_its_journal_passes_verification()
    {
        await using var packed = File.OpenRead(Repository.Path("tests", "fixtures", "folder-slots-v1", "node.tar.gz"));
        await using var tar = new GZipStream(packed, CompressionMode.Decompress);
        await TarFile.ExtractToDirectoryAsync(tar, _folder.Path, overwriteFiles: true);
        var (code, text) = await Run();
        Assert.Matches("persistence/journal/log: LSN 1 to .*; ok\n", text);
        Assert.Equal(0, code);
    }

    [Fact]
    public async Task Verify_checks_the_state_files_and_the_plugin_logs()
    {
        Node(Cluster, shards: [0, 1]);
        WriteLog("shard-0000", 0, Cluster);
        WriteLog("shard-0001", 1, Cluster);
        WriteLog("plugins/journal/log", -2, Guid.NewGuid());
        var (code, text) = await Run();
        Assert.Equal(0, code);
        Assert.Matches(
            "^node.state: node .*, 2 shards; ok\nbootstrap.state: no topology yet; ok\nshard-0000: LSN 1 to 300 .*; ok\nshard-0001: .*; "
            + "ok\nplugins/journal/log: LSN 1 to 300 .*; ok\n$",
            text);

        string segment = Directory.GetFiles(Path.Combine(_folder.Path, "plugins/journal/log"), "wal-*").Order().First();
        Flip(segment, 5000);
        (code, text) = await Run();
        Assert.Equal(1, code);
        Assert.Contains("plugins/journal/log: ", text);
        Assert.Contains("DAMAGED at offset ", text);

        // A log in use cannot be verified, which counts as a failure.
        using (DataFolderLock.Acquire(Path.Combine(_folder.Path, "plugins/journal")))
        {
            (code, text) = await Run();
            Assert.Equal(1, code);
            Assert.Contains("plugins/journal/log: not verified: ", text);
        }
    }

    [Theory]
    [InlineData("node.state")]
    [InlineData("bootstrap.state")]
    [InlineData("shard-0000/shard.state")]
    [InlineData("shard-0000/cut.intent")]
    [InlineData("shard-0000/shard.manifest")]
    public async Task An_unreadable_state_file_is_reported_and_left_unchanged(string name)
    {
        Node(Cluster, shards: [0]);
        WriteLog("shard-0000", 0, Cluster);
        string path = Path.Combine(_folder.Path, name);
        if (!File.Exists(path)) File.WriteAllBytes(path, new byte[100]);
        for (int offset = 10; offset < new FileInfo(path).Length; offset += 4096) Flip(path, offset);
        byte[] before = File.ReadAllBytes(path);
        var (code, text) = await Run();
        Assert.Equal(1, code);
        Assert.Matches($"DAMAGED: .*{Path.GetFileName(path)}", text);
        Assert.Equal(before, File.ReadAllBytes(path));
    }

    [Fact]
    public async Task A_missing_shard_folder_is_reported()
    {
        Node(Cluster, shards: [0, 1]);
        WriteLog("shard-0000", 0, Cluster);
        var (code, text) = await Run();
        Assert.Equal(1, code);
        Assert.Contains("MISSING: shard-0001", text);
    }

    [Theory]
    [InlineData("verify")]
    [InlineData("verify --shard 0")]
    [InlineData("repair --shard 0 --accept-loss")]
    [InlineData("unsafe-recover --accept-loss")]
    public async Task A_folder_without_data_is_refused_and_left_untouched(string command)
    {
        string other = Directory.CreateDirectory(Path.Combine(_folder.Path, "lost+found")).FullName;
        var errors = new StringWriter();
        Assert.Equal(2, await ClusterProgram.RunAsync([.. command.Split(' '), "--data", _folder.Path], TextWriter.Null, errors));
        Assert.Contains("contains no node data", errors.ToString());
        Assert.Equal([other], Directory.GetFileSystemEntries(_folder.Path));
    }

    [Fact]
    public async Task Verify_fails_without_any_one_file_and_creates_none()
    {
        Node(Cluster, shards: [0]);
        WriteLog("shard-0000", 0, Cluster);
        string[] files = Directory.GetFiles(_folder.Path, "*", SearchOption.AllDirectories);
        foreach (string file in files)
        {
            File.Move(file, Path.Combine(_folder.Path, "away"));
            var (code, text) = await Run();
            Assert.True(code == 1, $"without {file}: {text}");
            File.Move(Path.Combine(_folder.Path, "away"), file);
        }

        Assert.Equal(0, (await Run()).Code);
        Assert.Equal(files.Order(), Directory.GetFiles(_folder.Path, "*", SearchOption.AllDirectories).Order());
    }

    [Fact]
    public async Task A_replica_that_has_moved_to_another_node_is_not_reported_missing()
    {
        Node(Cluster, shards: [0], incarnation: -1);
        Assert.Equal(0, (await Run()).Code);
    }

    [Fact]
    public async Task Snapshot_leftovers_are_listed_and_fail_verification_only_if_damaged()
    {
        Node(Cluster, shards: [0, 1]);
        WriteLog("shard-0000", 0, Cluster);

        // A new transfer, a discarded replica, a replaced replica, and an install between its two renames.
        Directory.CreateDirectory(Path.Combine(_folder.Path, "shard-0000.incoming"));
        WriteLog("shard-0000.evidence-00000000000000ff", 0, Cluster);
        WriteLog("shard-0001.replaced", 1, Cluster);
        File.WriteAllBytes(Path.Combine(_folder.Path, "shard-0001.install"), StateFile.Encode(0x4C54534E53554C43, 1, new byte[32]));
        var (code, text) = await Run();
        Assert.Equal(0, code);
        Assert.DoesNotContain("MISSING", text);
        Assert.Matches("shard-0000.evidence-00000000000000ff: a discarded replica.*\nshard-0000.incoming: .*the transfer will restart\n"
            + "shard-0001.install: .*the next start completes the installation\nshard-0001.replaced: .*deleted once", text);

        Flip(Path.Combine(_folder.Path, "shard-0001.install"), 30);
        (code, text) = await Run();
        Assert.Equal(1, code);
        Assert.Contains("shard-0001.install: DAMAGED: ", text);
    }

    [Fact]
    public void Progress_appears_after_a_delay_and_is_erased_at_the_end()
    {
        using (var none = new ProgressLine(new StringWriter())) none.Show("shard-0000", 1, 2);
        var text = new StringWriter();
        var time = new Cluster.TestSupport.Storage.ManualTimeProvider();
        using (var line = new ProgressLine(text, time))
        {
            line.Show("shard-0000", 1, 100);
            Assert.Equal("", text.ToString());
            time.Advance(TimeSpan.FromSeconds(1));
            line.Show("shard-0000", 1L << 30, 4L << 30);
            Assert.Equal("\rshard-0000: 25.0 % of 4096 MiB", text.ToString());
        }

        Assert.EndsWith(" \r", text.ToString());
    }

    void ILogListener.Flushed(Lsn through) => _flushed.Release();

    void ILogListener.FlushFailed(Exception cause)
    {
    }

    void IRecordReplay.OnRecord(in RecordView record, RecordLocation location)
    {
    }

    private void Node(Guid cluster, int[] shards, long incarnation = 1)
    {
        new BootstrapFile(CurrentPlatform.Files, _folder.Path).Save(BootstrapState.Empty);
        var file = NodeStateFile.Open(_folder.Path, StorageEnvironment.ForProcess(_pool), Guid.NewGuid());
        using var saved = new CountdownEvent(1 + shards.Length);
        file.SaveClusterId(cluster, _ => saved.Signal());
        foreach (int shard in shards) file.Save(shard, new ShardReplicaState(new Term(3), null, incarnation), _ => saved.Signal());
        Assert.True(saved.Wait(TimeSpan.FromSeconds(30)));
    }

    private void WriteLog(string name, int shard, Guid cluster)
    {
        string folder = Path.Combine(_folder.Path, name);
        Directory.CreateDirectory(Path.GetDirectoryName(folder)!);
        var log = ShardLog.Open(
            new ShardLogOptions
            {
                Folder = folder,
                Shard = shard,
                ClusterId = cluster,
                Environment = StorageEnvironment.ForProcess(_pool),
                Listener = this,
                SegmentBytes = 64 << 10
            },
            this);
        for (int i = 0; i < 300; i++)
        {
            log.Append(RecordKind.NoOp, new Term(1), 0, payloadLength: 0);
            log.Commit(out _);
        }

        log.RequestFlush();
        while (log.FlushedLsn < log.LastLsn) Assert.True(_flushed.Wait(TimeSpan.FromSeconds(30)));
        using var closed = new ManualResetEventSlim();
        log.Close(_ => closed.Set());
        Assert.True(closed.Wait(TimeSpan.FromSeconds(30)));
    }

    private static void Flip(string path, long offset)
    {
        using var file = new FileStream(path, FileMode.Open);
        file.Position = offset;
        int old = file.ReadByte();
        file.Position = offset;
        file.WriteByte((byte)(old ^ 0x10));
    }

    private async Task<(int Code, string Output)> Run()
    {
        var output = new StringWriter { NewLine = "\n" };
        var errors = new StringWriter();
        int code = await ClusterProgram.RunAsync(["verify", "--data", _folder.Path], output, errors);
        Assert.Equal("", errors.ToString());
        return (code, output.ToString());
    }
}
