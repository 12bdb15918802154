using System.Diagnostics;
using System.Net.Sockets;
using System.Text;

namespace Cluster.Buckets.Tests.Queries;

/// <summary>A mongod on a socket in the test's folder. Commands go out as they are: a driver would check and rewrite them.</summary>
internal sealed class MongoServer : IDisposable
{
    private const int MessageCode = 2013;
    private const int HeaderSize = 21;

    private readonly Process _process;
    private readonly NetworkStream _link;

    public MongoServer(string folder)
    {
        string address = Path.Combine(Directory.CreateDirectory(folder).FullName, "m.sock");
        string[] arguments =
        [
            "--dbpath", folder, "--bind_ip", address, "--unixSocketPrefix", folder, "--wiredTigerCacheSizeGB", "0.25", "--quiet",
            "--setParameter", "diagnosticDataCollectionEnabled=false",
        ];
        string program = Environment.GetEnvironmentVariable("CLUSTER_MONGOD") ?? "mongod";
        _process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!;
        var log = new StringBuilder();
        for (string line = ""; !line.Contains("mongod startup complete", StringComparison.Ordinal); log.AppendLine(line))
            line = _process.StandardOutput.ReadLine() ?? throw new IOException($"mongod has ended:\n{log}");
        _ = _process.StandardOutput.BaseStream.CopyToAsync(Stream.Null);
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified) { ReceiveTimeout = 180_000 };
        socket.Connect(new UnixDomainSocketEndPoint(address));
        _link = new NetworkStream(socket, ownsSocket: true);
    }

    /// <summary>Runs a command on the one collection. Returns a part of the reply, or the error.</summary>
    public Answer Run(string command, BsonDocument arguments, Func<BsonDocument, BsonValue> result)
    {
        byte[] body = new BsonDocument(command, "c").AddRange(arguments).Add("$db", "test").ToBson(), header = new byte[HeaderSize];
        BitConverter.TryWriteBytes(header, HeaderSize + body.Length);
        BitConverter.TryWriteBytes(header.AsSpan(12), MessageCode);
        _link.Write([.. header, .. body]);
        _link.ReadExactly(header);
        _link.ReadExactly(body = new byte[BitConverter.ToInt32(header) - HeaderSize]);
        var reply = RawBson.Decode(body);
        var error = reply.GetValue("errmsg", null) ?? reply.GetValue("writeErrors", null)?[0]["errmsg"];
        return error is null ? new(result(reply)) : new(null, error.AsString);
    }

    public Answer Find(BsonDocument arguments) => Run("find", arguments, reply => reply["cursor"]["firstBatch"]);

    public void Load(BsonArray documents)
    {
        Assert.Null(Run("delete", BsonDocument.Parse("{deletes: [{q: {}, limit: 0}]}"), reply => reply).Error);
        if (documents.Count > 0) Assert.Null(Run("insert", new("documents", documents), reply => reply).Error);
    }

    public void Dispose()
    {
        _link.Dispose();
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }
}

internal sealed record Answer(BsonValue? Value, string? Error = null)
{
    /// <summary>Types of numbers and the order of fields count. The texts of errors do not.</summary>
    public bool IsSame(Answer other) => AreSame(Value, other.Value);

    public override string ToString() => Error ?? JsonText.OfValue(Value!, JsonForm.Exact);

    private static bool AreSame(BsonValue? a, BsonValue? b) => ReferenceEquals(a, b) || (a, b) switch
    {
        (BsonDocument x, BsonDocument y) => x.Names.SequenceEqual(y.Names) && !x.Values.Zip(y.Values, AreSame).Contains(false),
        (BsonArray x, BsonArray y) => x.Count == y.Count && !x.Zip(y, AreSame).Contains(false),
        (BsonDouble x, BsonDouble y) => x.Equals(y) && (x.Value != 0 || double.IsNegative(x.Value) == double.IsNegative(y.Value)),
        (BsonDecimal128 x, BsonDecimal128 y) => x.ToString() == y.ToString(),
        _ => a?.BsonType == b?.BsonType && a!.Equals(b),
    };
}
