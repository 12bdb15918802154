using System.Buffers;
using System.Globalization;
using System.Text;
using Cluster.Commands.Collections;
using Cluster.Commands.Protocol;
using Cluster.Commands.Table;
using Cluster.Server.Redis.Commands;
using Cluster.Shards.PubSub;

namespace Cluster.Server.Redis.PubSub;

/// <summary>The connections that have sent MONITOR. They get a line for each command that this node accepts. Thread-safe.</summary>
internal sealed class Monitors : IScriptMonitor
{
    private const int ShownBytesMax = IScriptMonitor.ShownBytesMax;

    private readonly Lock _changing = new();
    private volatile PushQueue[] _queues = [];
    private Broker? _broker;

    public bool HasAny => _queues.Length > 0;

    public static void Monitor(CommandRouter router, CommandArguments arguments)
    {
        router.Session.IsMonitor = true;
        router.Ok();
        router.Services.Monitors.Add(router.Session.Connection!.Pushes, router.Backend?.Router.Broker);
    }

    public void Remove(PushQueue queue)
    {
        lock (_changing)
        {
            _queues = [.. _queues.Where(other => other != queue)];
            if (!HasAny) _broker?.Monitor = null;
        }
    }

    /// <summary>As in Redis, administrative commands are left out. They may hold passwords.</summary>
    public void Show(ClientSession session, int database, CommandSpec spec, CommandArguments arguments)
    {
        if (((spec.Resolve(arguments) ?? spec).Traits & CommandTraits.Admin) != 0 || spec.Name is "acl" or "config") return;
        var line = BeginLine(database, session.Remote);
        int secretUntil = spec.Name == "auth" ? arguments.Count : 0;
        for (int i = 0; i < arguments.Count && line.WrittenCount < ShownBytesMax; i++)
        {
            if (i > 0 && i < secretUntil) line.Write(" \"(redacted)\""u8);
            else Quote(line, arguments[i][..Math.Min(arguments[i].Length, ShownBytesMax)]);
            if (spec.Name == "hello" && arguments.Is(i, "AUTH"u8)) secretUntil = i + 3;
        }

        Send(line);
    }

    void IScriptMonitor.Called(int database, KeyList arguments)
    {
        var line = BeginLine(database, "lua");
        foreach (var argument in arguments) Quote(line, argument);
        Send(line);
    }

    private static ArrayBufferWriter<byte> BeginLine(int database, string client)
    {
        long micros = (TimeProvider.System.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
        var line = new ArrayBufferWriter<byte>();
        Write(line, string.Create(CultureInfo.InvariantCulture, $"+{micros / 1_000_000}.{micros % 1_000_000:D6} [{database} {client}]"));
        return line;
    }

    private void Send(ArrayBufferWriter<byte> line)
    {
        line.Write(line.WrittenCount < ShownBytesMax ? "\r\n"u8 : " ...\r\n"u8);
        foreach (var queue in _queues)
        {
            if (!queue.TryBegin(line.WrittenCount)) continue;
            var output = new RespOutput(queue, protocol: 2);
            try
            {
                output.Raw(line.WrittenSpan);
            }
            finally
            {
                queue.End(ref output);
            }
        }
    }

    /// <param name="broker">Null while the node starts.</param>
    private void Add(PushQueue queue, Broker? broker)
    {
        lock (_changing)
        {
            _queues = [.. _queues.Union([queue])];
            (_broker ??= broker)?.Monitor = this;
        }
    }

    private static void Quote(ArrayBufferWriter<byte> line, ReadOnlySpan<byte> argument)
    {
        line.Write(" \""u8);
        foreach (byte b in argument)
        {
            int escape = "\\\"\n\r\t\a\b"u8.IndexOf(b);
            if (escape >= 0) line.Write([(byte)'\\', "\\\"nrtab"u8[escape]]);
            else if (b is >= 32 and < 127) line.Write([b]);
            else line.Write([(byte)'\\', (byte)'x', "0123456789abcdef"u8[b >> 4], "0123456789abcdef"u8[b & 15]]);
        }

        line.Write("\""u8);
    }

    private static void Write(ArrayBufferWriter<byte> line, string text) => Encoding.UTF8.GetBytes(text, line);
}
