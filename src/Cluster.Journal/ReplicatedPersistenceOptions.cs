using Akka.Configuration;
using Microsoft.Extensions.Configuration;

namespace Akka.Persistence.Replicated;

/// <summary>How to reach the cluster. What is not set here comes from the HOCON section akka.persistence.replicated.</summary>
public sealed class ReplicatedPersistenceOptions
{
    /// <summary>"HOST:PORT" of some nodes' Redis ports. Without any, the node of AddJournalNode is used.</summary>
    public IList<string> Endpoints { get; } = [];

    /// <summary>Applications with different names share no events, snapshots or leases. The default is "default".</summary>
    public string? Name { get; set; }

    /// <summary>The ACL user. The default is "default".</summary>
    public string? User { get; set; }

    /// <summary>The user's password.</summary>
    public string? Password { get; set; }

    /// <summary>Whether to connect with TLS. The node's certificate must name the host of its endpoint.</summary>
    public bool? Tls { get; set; }

    /// <summary>A PEM file with the certificates to trust instead of the system's.</summary>
    public string? TlsAuthority { get; set; }

    /// <summary>How long a command is repeated before it fails. The default is 24 s.</summary>
    public TimeSpan? Timeout { get; set; }

    /// <summary>
    /// The last part of the plugin ids. The default is "replicated". Another one adds a journal of its own, by default under that name.
    /// </summary>
    public string PluginIdentifier { get; set; } = ReplicatedPersistence.UsualIdentifier;

    /// <summary>Whether actors use these plugins unless they name others. By default only those of "replicated" are used so.</summary>
    public bool? IsDefaultPlugin { get; set; }

    internal string? TlsAlias { get; set; }

    /// <summary>Takes the options from a section. A missing section, an unknown key or a value of the wrong shape is an error.</summary>
    public void Bind(IConfigurationSection section)
    {
        if (!section.Exists()) throw new ConfigurationException($"the configuration has no section {section.Path}");
        if (section[nameof(Endpoints)] is { Length: > 0 })
            throw new ConfigurationException($"{section.Path}:Endpoints is a list: write [\"HOST:PORT\"], or the key Endpoints:0");
        section.Bind(this, binder => binder.ErrorOnUnknownConfiguration = true);
    }

    internal Config ToConfig()
    {
        (string Key, string? Value)[] settings =
        [
            ("endpoints", Endpoints.Count == 0 ? null : $"[{string.Join(',', Endpoints.Select(Quote))}]"),
            ("name", Quote(Name)), ("user", Quote(User)), ("password", Quote(Password)),
            ("tls", Tls?.ToString().ToLowerInvariant()), ("tls-authority", Quote(TlsAuthority)), ("tls-alias", Quote(TlsAlias)),
            ("timeout", Timeout is { } timeout ? $"{(long)timeout.TotalMilliseconds}ms" : null),
        ];
        var given = settings.Where(one => one.Value is not null);
        string[] sections = PluginIdentifier == ReplicatedPersistence.UsualIdentifier
            ? [StoreSettings.Path]
            : [$"akka.persistence.journal.{PluginIdentifier}", $"akka.persistence.snapshot-store.{PluginIdentifier}"];
        return string.Join('\n', sections.SelectMany(section => given.Select(one => $"{section}.{one.Key} = {one.Value}")));
    }

    private static string? Quote(string? text) => text is null ? null : $"\"{text.Replace(@"\", @"\\").Replace("\"", "\\\"")}\"";
}
