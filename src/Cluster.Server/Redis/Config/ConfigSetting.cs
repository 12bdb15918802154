using System.Globalization;
using System.Text;
using Cluster.Commands.Protocol;

namespace Cluster.Server.Redis.Config;

/// <summary>A checked value of CONFIG SET: either the action that applies it, or the reason why it is refused.</summary>
internal readonly record struct ConfigChange(Action? Apply, string? Refusal)
{
    public static ConfigChange By(Action apply) => new(apply, null);

    public static ConfigChange Refused(string reason) => new(null, reason);
}

/// <summary>A setting of CONFIG GET and CONFIG SET, under its name in Redis. Texts hold one character per byte (Latin-1).</summary>
/// <param name="Get">Returns null to leave the setting out.</param>
/// <param name="Check">Changes nothing itself, because CONFIG SET applies all its values or none.</param>
internal sealed record ConfigSetting(string Name, Func<RespServices, string?> Get, Func<RespServices, string, ConfigChange> Check)
{
    private static readonly (string Suffix, long Factor)[] Units =
        [("kb", 1L << 10), ("mb", 1L << 20), ("gb", 1L << 30), ("k", 1000), ("m", 1000_000), ("g", 1000_000_000), ("b", 1), ("", 1)];

    /// <summary>An older name of the same setting.</summary>
    public string? Alias { get; init; }

    /// <summary>Setting it changes nothing.</summary>
    public bool IsFixed { get; private init; }

    public static ConfigSetting Integer(string name, long min, long max, Func<RespServices, long> get, Action<RespServices, long> set) =>
        new(name, services => get(services).ToString(CultureInfo.InvariantCulture), (services, text) =>
            StrictInteger.TryParse(Encoding.Latin1.GetBytes(text), out long value)
                ? Within(value, min, max, () => set(services, value))
                : ConfigChange.Refused("argument couldn't be parsed into an integer"));

    /// <summary>A number of bytes, with an optional unit such as `mb`.</summary>
    public static ConfigSetting Size(string name, long min, long max, Func<RespServices, long> get, Action<RespServices, long> set) =>
        new(name, services => get(services).ToString(CultureInfo.InvariantCulture), (services, text) => TryParseSize(text, out long value)
            ? Within(value, min, max, () => set(services, value))
            : ConfigChange.Refused("argument must be a memory value"));

    public static ConfigSetting Choice(string name, string[] choices, Func<RespServices, string> get, Action<RespServices, string> set) =>
        new(name, get, (services, text) => text.ToLowerInvariant() is var value && choices.Contains(value)
            ? ConfigChange.By(() => set(services, value))
            : ConfigChange.Refused(choices is ["yes", "no"]
                ? "argument must be 'yes' or 'no'"
                : "argument(s) must be one of the following: " + string.Join(", ", choices)));

    /// <summary>Accepts only the value that it has. Another one would promise behaviour that the server lacks.</summary>
    public static ConfigSetting Fixed(string name, string value, string reason) => Fixed(name, _ => value, reason);

    /// <inheritdoc cref="Fixed(string, string, string)"/>
    public static ConfigSetting Fixed(string name, Func<RespServices, string> get, string reason) => new(name, get, (services, text) =>
        text.Equals(get(services), StringComparison.OrdinalIgnoreCase) ? ConfigChange.By(() => { }) : ConfigChange.Refused(reason))
    {
        IsFixed = true,
    };

    /// <summary>Is decided when the node starts.</summary>
    public static ConfigSetting Immutable(string name, Func<RespServices, string> get) =>
        new(name, get, (_, _) => ConfigChange.Refused("can't set immutable config"));

    public static bool TryParseSize(string text, out long bytes)
    {
        var (suffix, factor) = Units.First(unit => text.EndsWith(unit.Suffix, StringComparison.OrdinalIgnoreCase));
        bool isValid = long.TryParse(text.AsSpan(..^suffix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out long count)
            && count <= long.MaxValue / factor;
        bytes = isValid ? count * factor : 0;
        return isValid;
    }

    private static ConfigChange Within(long value, long min, long max, Action apply) => value >= min && value <= max
        ? ConfigChange.By(apply)
        : ConfigChange.Refused(string.Create(CultureInfo.InvariantCulture, $"argument must be between {min} and {max} inclusive"));
}
