using Cluster.Server.Settings.Hocon;

namespace Cluster.Server.Settings;

/// <summary>The named sets of defaults. Each is a file in hocon, and lies between reference.conf and the user's settings.</summary>
internal static class DefaultSets
{
    public const string Key = "cluster.defaults";

    /// <summary>The one of `cluster start`.</summary>
    public const string Newest = "0.5";

    private static readonly Lazy<ConfigLayer> NewestLayer = new(() => Read(Newest));

    /// <summary>Null if the settings name no set.</summary>
    public static ConfigLayer? ChosenBy(SettingsReader given) => given.Text(Key) switch
    {
        "" => null,
        Newest => NewestLayer.Value,
        _ => throw given.Wrong(Key, $"\"{Newest}\", or \"\" for the defaults of reference.conf"),
    };

    private static ConfigLayer Read(string name)
    {
        using var resource = new StreamReader(typeof(DefaultSets).Assembly.GetManifestResourceStream($"defaults-{name}.conf")!);
        return new ConfigLayer($"the defaults {name}", HoconParser.Parse(resource.ReadToEnd()));
    }
}
