using Cluster.Replication;
using Cluster.Storage.Log;

namespace Cluster.Server.Settings.Table;

/// <summary>The words that declarations are written in. The bounds of a range belong to it, and sizes are in bytes.</summary>
internal static class SettingTypes
{
    /// <summary>The empty string as a default.</summary>
    public const string Empty = "\"\"";

    public static readonly SettingType<string> Text = new((reader, key) => reader.Text(key));
    public static readonly SettingType<string> FilePath = Text with { IsPath = true };
    public static readonly SettingType<string> Credential = Text with { Secrecy = Secrecy.Credential };
    public static readonly SettingType<bool> Switch = new((reader, key) => reader.Switch(key));
    public static readonly SettingType<bool?> SwitchOrAuto = new((reader, key) => reader.SwitchOrAuto(key));
    public static readonly SettingType<int> PortNumber = new((reader, key) => reader.Port(key));

    public static readonly SettingType<FsyncMode> FsyncChoice =
        Choice(("always", FsyncMode.Always), ("interval", FsyncMode.Interval), ("os", FsyncMode.Os));

    public static readonly SettingType<WritePolicy> Policy = new((reader, key) =>
        WritePolicy.TryParse(reader.Text(key), out var policy)
            ? policy
            : throw reader.Wrong(key, "local, ack-n N, quorum, all or regions N"));

    /// <summary>A default that reference.conf shows in quotes.</summary>
    public static string Quoted(string text) => Definition.Quote(text);

    public static SettingType<int> Integer(int min, int max) => new((reader, key) => reader.Integer(key, min, max));

    public static SettingType<long> Size(long min, long max) => new((reader, key) => reader.Size(key, min, max));

    /// <param name="isMistake">One of <see cref="BareDurations"/>, if a forgotten unit would do harm.</param>
    public static SettingType<TimeSpan> Duration(string min, string max, Func<TimeSpan, bool>? isMistake = null) =>
        new((reader, key) => reader.Duration(key, Quantities.Duration(min)!.Value, Quantities.Duration(max)!.Value, isMistake));

    public static SettingType<TimeSpan> TimeoutOrZero(string max) => new((reader, key) =>
    {
        var timeout = Duration("0s", max).Read(reader, key);
        if (timeout > TimeSpan.Zero && timeout < TimeSpan.FromSeconds(1)) throw reader.Wrong(key, "0, or a duration of at least 1s");
        return timeout;
    });

    public static SettingType<T> Choice<T>(params (string Name, T Value)[] choices) => new((reader, key) => reader.Choice(key, choices));

    /// <param name="expected">For the error, if the value is no list.</param>
    public static SettingType<IReadOnlyList<string>> ListOf(string expected) => new((reader, key) => reader.TextList(key, expected));

    public static SettingType<T> Custom<T>(Func<SettingsReader, string, T> read) => new(read);

    /// <summary>Null stands for `auto`.</summary>
    public static SettingType<T?> OrAuto<T>(SettingType<T> type, StringComparison spelling = StringComparison.Ordinal)
        where T : struct => new((reader, key) => reader.Text(key).Equals("auto", spelling) ? null : type.Read(reader, key));

    /// <summary>Null stands for `auto`, which its error names too.</summary>
    public static SettingType<int?> IntegerOrAuto(int min, int max) => OrAuto(Custom((reader, key) =>
    {
        try
        {
            return reader.Integer(key, min, max);
        }
        catch (SettingsException)
        {
            throw reader.Wrong(key, $"auto or a whole number from {min} to {max}");
        }
    }));
}
