using Akka.Actor;
using Akka.Event;
using Cluster.Actors.Remoting;
using Cluster.Server.Logging;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using AkkaLevel = Akka.Event.LogLevel;
using Level = Microsoft.Extensions.Logging.LogLevel;

namespace Cluster.Node.Hosting;

/// <summary>
/// The Akka logger named in reference.conf. It forwards events to the node's log, or drops them without a <see cref="NodeLogSetup"/>.
/// </summary>
internal sealed class AkkaLogger : UntypedActor
{
    private const string Remoting = "remoting";

    /// <summary>Remoting logs these on every attempt to reach an unreachable node. The peer links report that once.</summary>
    private static readonly string[] Routine =
    [
        "Tried to associate with unreachable", "Association with remote system", "No response from remote", "Disassociated",
        "Association to [{0}] having UID", "Association to [{0}] with unknown UID",
    ];

    private readonly RepeatFilter _repeats = new(TimeSpan.FromMinutes(10));
    private readonly Dictionary<string, ILogger> _loggers = [];
    private readonly ILoggerFactory _logs;

    public AkkaLogger()
    {
        var setup = Context.System.Settings.Setup.Get<NodeLogSetup>();
        _logs = setup.HasValue ? setup.Value.Logs : NullLoggerFactory.Instance;
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case InitializeLogger: Sender.Tell(new LoggerInitialized()); break;
            case LogEvent logEvent: Write(logEvent); break;
            default: Unhandled(message); break;
        }
    }

    private void Write(LogEvent entry)
    {
        string source = Source(entry.LogSource);
        if (!_loggers.TryGetValue(source, out var logger)) _loggers.Add(source, logger = _logs.CreateLogger(source));
        var level = entry.LogLevel() switch
        {
            AkkaLevel.DebugLevel => Level.Debug,
            AkkaLevel.InfoLevel => Level.Information,
            AkkaLevel.WarningLevel => Level.Warning,
            _ => Level.Error,
        };
        if (source == Remoting && (level < Level.Warning || !IsNews(entry))) level = Level.Debug;
        if (level == Level.Information && source.StartsWith(nameof(CoordinatedShutdown), StringComparison.Ordinal)) level = Level.Debug;
        var cause = source == Remoting && !logger.IsEnabled(Level.Debug) ? null : entry.Cause;
        if (logger.IsEnabled(level)) logger.Log(level, default, FieldsOf(entry), cause, (_, _) => TextOf(entry));
    }

    /// <summary>The last field is the template, under the name by which logging providers know it.</summary>
    private static List<KeyValuePair<string, object?>> FieldsOf(LogEvent entry) =>
    [
        .. entry.GetPropertyNames().Zip(entry.GetParameters(), KeyValuePair.Create<string, object?>),
        new("{OriginalFormat}", entry.GetTemplate()),
    ];

    /// <summary>Another akka.logger-formatter may not know named fields.</summary>
    private static string TextOf(LogEvent entry) => entry.Message is LogMessage message
        ? SemanticLogMessageFormatter.Instance.Format(message.Format, entry.GetParameters())
        : entry.Message?.ToString() ?? "";

    /// <summary>Remoting logs some faults for each message, so a peer could flood the log.</summary>
    private bool IsNews(LogEvent entry)
    {
        string format = entry.Message is LogMessage message ? message.Format : entry.Message?.ToString() ?? "";
        if (Array.Exists(Routine, start => format.StartsWith(start, StringComparison.Ordinal))) return false;
        return _repeats.IsNew(format[..Math.Min(format.Length, 32)]);
    }

    /// <summary>"[akka://cluster/user/node/shard-3#123]" → "/user/node/shard-3": the rest is the same in every line.</summary>
    private static string Source(string source)
    {
        var text = source.AsSpan().Trim("[]");

        // Each connection has actors with names of their own, and a logger is kept for each source.
        if (text.StartsWith(Remoting) || source.Contains("/system/endpointManager") || source.Contains("/system/transports")
            || source.Contains("/system/remoting-terminator"))
            return Remoting;
        int system = text.IndexOf("://");
        int path = system < 0 ? -1 : text[(system + 3)..].IndexOf('/');
        if (path < 0) return source;
        text = text[(system + 3 + path)..];
        int uid = text.IndexOf('#');
        return (uid < 0 ? text : text[..uid]).ToString();
    }
}
