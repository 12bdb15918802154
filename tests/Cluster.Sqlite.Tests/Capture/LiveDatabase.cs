using System.Diagnostics;
using Cluster.Sqlite.Capture;
using Xunit;

namespace Cluster.Sqlite.Tests;

/// <summary>An application's database in a folder of its own, with the table t(id, v).</summary>
internal sealed class LiveDatabase : IDisposable
{
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    private readonly string _folder = Directory.CreateTempSubdirectory("cluster-sqlite-").FullName;
    private SqliteConnection? _connection;

    public LiveDatabase(int pageSize = 4096) =>
        Run($"PRAGMA page_size={pageSize}; PRAGMA journal_mode=wal; CREATE TABLE t(id INTEGER PRIMARY KEY, v)");

    public string Path => PathOf("app.db");

    /// <summary>Runs the sqlite3 program, and returns what it printed, errors included.</summary>
    public static string Shell(string path, params string[] commands)
    {
        using var process = Process.Start(
            new ProcessStartInfo("sqlite3", [path, .. commands]) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        string text = process.StandardOutput.ReadToEnd() + process.StandardError.ReadToEnd();
        process.WaitForExit();
        return text.Trim();
    }

    public string PathOf(string name) => System.IO.Path.Join(_folder, name);

    public string? Run(string statements)
    {
        if (_connection is null)
        {
            _connection = SqliteConnection.Open(Path, TimeSpan.Zero, create: true);
            _connection.Execute("PRAGMA synchronous=off");
        }

        return statements.Split(';').Select(_connection.Execute).ToList()[^1];
    }

    public void Insert(int rows = 1, int bytes = 3000) =>
        Run($"WITH n(i) AS (VALUES(1) UNION ALL SELECT i+1 FROM n WHERE i<{rows}) INSERT INTO t(v) SELECT randomblob({bytes}) FROM n");

    public void AssertEquals(string copy)
    {
        string actual = Shell(copy, "PRAGMA integrity_check", ".dump");
        Assert.StartsWith("ok\n", actual);
        Assert.Equal(Shell(Path, ".timeout 90000", "PRAGMA integrity_check", ".dump"), actual);
    }

    /// <summary>The next statement connects again.</summary>
    public void Close()
    {
        _connection?.Dispose();
        _connection = null;
    }

    public void Delete()
    {
        Close();
        foreach (string suffix in (string[])["", "-wal", "-shm"]) File.Delete(Path + suffix);
    }

    public void Dispose()
    {
        Close();
        Directory.Delete(_folder, recursive: true);
    }
}
