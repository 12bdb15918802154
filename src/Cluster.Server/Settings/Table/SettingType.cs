namespace Cluster.Server.Settings.Table;

internal enum Secrecy
{
    None,

    /// <summary>The ActorSystem's configuration gets the default in its place, so that printing that does not reveal it.</summary>
    Hidden,

    /// <summary>It is hidden, and -D takes it literally.</summary>
    Credential,
}

/// <summary>How a setting's value is treated, apart from its parsing.</summary>
internal abstract record SettingType
{
    /// <summary><see cref="PathRules"/> applies to it.</summary>
    public bool IsPath { get; init; }

    public Secrecy Secrecy { get; init; }
}

/// <param name="Read">Parses and checks the value of a key.</param>
internal sealed record SettingType<T>(Func<SettingsReader, string, T> Read) : SettingType;
