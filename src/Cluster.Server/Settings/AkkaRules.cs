using System.Globalization;
using Akka.Actor;
using Akka.Configuration.Hocon;
using Akka.Dispatch;

namespace Cluster.Server.Settings;

/// <summary>
/// Checks the akka.* values that the user has set. Akka reads many of them inside its actors, where a mistake is a stack trace without
/// the key's name. Unless a key has a rule of its own, its value must be of the same kind as its default.
/// </summary>
internal sealed class AkkaRules(SettingsReader reader)
{
    private const string Phases = "akka.coordinated-shutdown.phases";
    private const string Identifiers = "akka.actor.serialization-identifiers.";

    private static readonly string[] Levels = ["OFF", "ERROR", "WARNING", "INFO", "DEBUG"];

    /// <summary>The limit of .NET timers.</summary>
    private static readonly TimeSpan TimeoutMax = TimeSpan.FromDays(24);

    public void Check(string key)
    {
        string name = key[(key.LastIndexOf('.') + 1)..];
        if (key is "akka.loglevel" or "akka.stdout-loglevel")
        {
            Require(key, IsLevel(reader.Text(key)), "OFF, ERROR, WARNING, INFO or DEBUG");
            return;
        }

        // Akka only warns of a serializer whose type it does not find.
        if (key.StartsWith("akka.actor.serializers.", StringComparison.Ordinal) && TypeOf(reader.Text(key)) is { } serializer)
            Require(key, serializer.IsSubclassOf(typeof(Akka.Serialization.Serializer)), "a serializer's type");

        if (key.StartsWith(Identifiers, StringComparison.Ordinal))
        {
            Require(key, TypeOf(key[Identifiers.Length..].Trim('"')) is not null, "a number for a type that exists");
            reader.Integer(key, int.MinValue, int.MaxValue);
        }

        if (name == "thread-count") reader.Integer(key, 1, int.MaxValue);

        var usual = AkkaKeys.Defaults.GetValue(key) ?? SettingsLoader.Reference.GetValue(key) ?? AkkaKeys.Defaults.GetValue(Model(key));
        if (usual is null) CheckUnlisted(key);
        else if (usual.IsObject()) Require(key, reader.HasSection(key), "a group of keys");
        else if (usual.IsString()) CheckText(key, name, usual.GetString() ?? "");
        else CheckList(key, name);
    }

    private void CheckText(string key, string name, string usual)
    {
        if (usual == "" && reader.IsNull(key)) return;
        string text = reader.Text(key);
        if (text == usual && name != "provider") return;
        if (!CheckByName(key, name, text)) CheckByDefault(key, name, text, usual);
    }

    /// <summary>Maps a key in a user-defined section to a key whose default has the same type.</summary>
    private static string Model(string key) => key.Split('.') switch
    {
        [_, "coordinated-shutdown", "phases", _, "recover"] => "akka.coordinated-shutdown.exit-clr",
        [_, "coordinated-shutdown", "phases", _, var name] => $"{Phases}.cluster-exiting.{name}",
        [_, "cluster", "role", _, var name] => $"akka.cluster.{name}",
        [_, "actor", "deployment", _, var name] => $"akka.actor.deployment.default.{name}",
        [_, _, var section, .. var rest] when section.EndsWith("-dispatcher", StringComparison.Ordinal) =>
            $"akka.actor.default-dispatcher.{string.Join('.', rest)}",
        _ => key,
    };

    /// <summary>Catches `akka.loglevel.x = 1`, which turns a value into an object.</summary>
    private void CheckUnlisted(string key)
    {
        for (int dot = key.IndexOf('.'); dot > 0 && !key.AsSpan(0, dot).Contains('"'); dot = key.IndexOf('.', dot + 1))
            Require(key[..dot], AkkaKeys.Defaults.GetValue(key[..dot])?.IsString() != true, "a value");
    }

    private void CheckList(string key, string name)
    {
        if (name == "enabled-transports")
        {
            const string expected = "a list with the section of one transport";
            Require(key, reader.TextList(key, expected) is [var section] && IsSet($"{section}.transport-class"), expected);
        }
        else if (!reader.IsList(key))
        {
            reader.Warnings.Add($"{key} is not a list and is treated as empty; write [a, b]");
        }
        else if (name is "loggers" or "extensions")
        {
            var kind = name == "loggers" ? typeof(object) : typeof(IExtensionId);
            const string expected = "a list of types that exist, as [\"Type, Assembly\"]";
            foreach (string type in reader.TextList(key, expected))
                Require(key, kind.IsAssignableFrom(TypeOf(type)), $"{expected}, without '{type}'");
        }
        else if (name == "depends-on")
        {
            Require(key, !Reaches(key, key, []), "phases that do not depend on this one");
        }
        else if (name == "applied-adapters")
        {
            const string expected = "a list of names from akka.remote.adapters";
            Require(key, reader.TextList(key, expected).All(adapter => IsSet($"akka.remote.adapters.{adapter}")), expected);
        }
        else if (name is "auto-start-journals" or "auto-start-snapshot-stores")
        {
            const string expected = "a list of the sections of plugins";
            Require(key, reader.TextList(key, expected).All(plugin => plugin == "" || IsSet($"{plugin}.class")), expected);
        }
    }

    /// <summary>Follows the depends-on lists of the shutdown phases.</summary>
    private bool Reaches(string from, string to, HashSet<string> seen)
    {
        if (!seen.Add(from) || !IsSet(from)) return false;
        IEnumerable<string> phases = reader.IsList(from) ? reader.TextList(from, "a list") : AkkaKeys.Defaults.GetStringList(from);
        return phases.Select(phase => $"{Phases}.{phase}.depends-on").Any(next => next == to || Reaches(next, to, seen));
    }

    private bool IsSet(string path) => !path.Contains('"') && (reader.Has(path) || AkkaKeys.Defaults.HasPath(path));

    /// <returns>False if the key has no rule of its own.</returns>
    private bool CheckByName(string key, string name, string text)
    {
        bool isOff = text is "off" or "false";
        bool isSwitch = isOff || text is "on" or "true";
        bool isDuration = Quantities.Duration(text) is not null;
        bool isCount = int.TryParse(text, NumberStyles.None, null, out int count);
        (bool Holds, string Expected)? rule = name switch
        {
            "provider" => (text == "cluster" || TypeOf(text)?.Name == "ClusterActorRefProvider", "cluster"),
            "serialize-messages" or "serialize-creators" => (text is "off" or "false", "off: a node's local messages have no serializer"),
            "log-dead-letters" => (isSwitch || isCount, "on, off or a number"),
            "log-remote-lifecycle-events" => (text is "on" or "off" || IsLevel(text), "on, off or a log level"),
            "log-frame-size-exceeding" => (isOff || Quantities.Size(text) >= 0, "off or a size"),
            "log-buffer-size-exceeding" => (isOff || isCount, "off or a number"),
            "allow-weakly-up-members" or "down-all-when-unstable" => (isSwitch || isDuration, "on, off or a duration"),
            "retry-unsuccessful-join-after" or "shutdown-after-unsuccessful-join-seed-nodes" or "auto-down-unreachable-after"
                or "down-removal-margin" or "publish-stats-interval" => (isOff || isDuration, "off or a duration"),
            "ask-timeout" => (text == "infinite" || Quantities.Duration(text) <= TimeoutMax, "infinite or a duration up to 24d"),
            "log-dead-letters-suspend-duration" => (text == "infinite" || isDuration, "infinite or a duration"),
            "ticks-per-wheel" => (isCount && int.IsPow2(count), "a power of two"),
            "public-port" => (isCount && count <= ushort.MaxValue, "a port from 0 to 65535"),
            "public-hostname" => (text == "" || Uri.CheckHostName(text) != UriHostNameType.Unknown, "a host name or an address"),
            "maximum-frame-size" => (Quantities.Size(text) is >= 32_000 and <= int.MaxValue, "a size from 32000 bytes to below 2GiB"),
            "app-version" => (text == "assembly-version" || IsVersion(text), "a version such as 1.2.3"),
            "mode" => (text is "off" or "repair-by-discard-old" or "fail" or "warn", "repair-by-discard-old, fail, warn or off"),
            "router" => (IsSet($"akka.actor.router.type-mapping.{text}"), "a name from akka.actor.router.type-mapping"),
            "executor" => (IsExecutor(text), "default-executor, fork-join-executor or an executor's type"),
            "type" => (IsDispatcherType(text), "Dispatcher, ForkJoinDispatcher, PinnedDispatcher or a dispatcher's type"),
            "downing-provider-class" or "stdout-logger-class" or "mailbox-requirement" =>
                (text == "" || TypeOf(text) is not null, "a type that exists, as \"Type, Assembly\""),
            _ when name.EndsWith("dispatcher", StringComparison.Ordinal) =>
                (AkkaKeys.IsDispatcher(text, reader), "the path of a dispatcher's section"),
            _ when key.StartsWith("akka.actor.mailbox.requirements.", StringComparison.Ordinal) =>
                (IsSet($"{text}.mailbox-type"), "the path of a mailbox's section"),
            _ => null,
        };
        if (rule is var (holds, expected)) Require(key, holds, expected);
        return rule is not null;
    }

    private void CheckByDefault(string key, string name, string text, string usual)
    {
        if (usual is "on" or "off" or "true" or "false")
        {
            reader.Switch(key);
        }
        else if (int.TryParse(usual, CultureInfo.InvariantCulture, out _) && !name.EndsWith("factor", StringComparison.Ordinal))
        {
            reader.Integer(key, MustBePositive(name) ? 1 : int.MinValue, int.MaxValue);
        }
        else if (double.TryParse(usual, CultureInfo.InvariantCulture, out _))
        {
            bool isNumber = double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out double number);
            Require(key, isNumber && (number > 0 || !MustBePositive(name)), MustBePositive(name) ? "a number above 0" : "a number");
        }
        else if (Quantities.Duration(usual) is not null)
        {
            if (text == "infinite" && !MustBePositive(name)) return;
            var max = name.EndsWith("timeout", StringComparison.Ordinal) ? TimeoutMax : TimeSpan.FromDays(36_500);
            reader.Duration(key, TimeSpan.FromMilliseconds(MustBePositive(name) ? 1 : 0), max);
        }
        else if (Quantities.Size(usual) is not null)
        {
            reader.Size(key, 0, int.MaxValue);
        }
        else if (usual.Split('.')[0] is "Akka" or "Cluster")
        {
            Require(key, TypeOf(text) is { IsAbstract: false } type && CanReplace(TypeOf(usual), type), $"a type like \"{usual}\"");
        }
    }

    private static bool MustBePositive(string name) => name.EndsWith("-interval", StringComparison.Ordinal) || name is "threshold"
        or "max-sample-size" or "min-std-deviation" or "monitored-by-nr-of-members" or "tick-duration"
        or "startup-timeout" or "logger-startup-timeout" or "creation-timeout" or "connection-timeout" or "handshake-timeout"
        or "max-concurrent-recoveries" or "recovery-event-timeout" or "call-timeout" or "window-size" or "max-old-writers"
        or "prune-gossip-tombstones-after";

    /// <summary>Whether the types share a base class or an interface.</summary>
    private static bool CanReplace(Type? usual, Type type) => usual is null
        || usual.GetInterfaces().Any(shared => shared.IsAssignableFrom(type))
        || (usual != typeof(object) && (usual.IsAssignableFrom(type) || CanReplace(usual.BaseType, type)));

    private static bool IsVersion(string text)
    {
        try
        {
            return Akka.Util.AppVersion.Create(text) is not null;
        }
        catch (Exception e) when (e is ArgumentException or FormatException or OverflowException)
        {
            return false;
        }
    }

    private static bool IsLevel(string text) => Levels.Contains(text.ToUpperInvariant());

    private static bool IsExecutor(string text) =>
        text is "" or "default-executor" or "thread-pool-executor" or "fork-join-executor" or "task-executor" or "channel-executor"
        || typeof(ExecutorServiceConfigurator).IsAssignableFrom(TypeOf(text));

    private static bool IsDispatcherType(string text) =>
        text is "Dispatcher" or "ForkJoinDispatcher" or "PinnedDispatcher" or "TaskDispatcher"
        || typeof(MessageDispatcherConfigurator).IsAssignableFrom(TypeOf(text));

    /// <summary>Resolves a type as Akka does: a name without an assembly may refer to the Akka assembly.</summary>
    internal static Type? TypeOf(string name)
    {
        try
        {
            return Type.GetType(name) ?? (name.Contains(',') ? null : Type.GetType($"{name}, Akka"));
        }
        catch (Exception e) when (e is IOException or ArgumentException or BadImageFormatException)
        {
            return null;
        }
    }

    private void Require(string key, bool holds, string expected)
    {
        if (!holds) throw reader.Wrong(key, expected);
    }
}
