using Akka.Configuration;

namespace Cluster.Server.Settings;

/// <summary>
/// Filters invalid akka.* values. Released nodes accepted many of them, so such a value causes a warning and falls back to its default.
/// Only invalid address, logging and trust settings fail the start.
/// </summary>
internal static class AkkaOverrides
{
    private const string Tcp = "akka.remote.dot-netty.tcp.";

    /// <summary>The user's settings without invalid akka.* values, layered over reference.conf.</summary>
    /// <param name="own">The reader of the node's own settings. It collects the warnings.</param>
    public static Config Apply(Config given, IReadOnlyList<ConfigLayer> layers, SettingsReader own, bool usesTls)
    {
        // A value may name a section that loses a key, so the rest is checked again.
        while (true)
        {
            string[] keys = [.. KeyPaths.Of(given, withEmptyGroups: true).Where(key => key.StartsWith("akka.", StringComparison.Ordinal))];
            var merged = AkkaSpellings.Translate(given, keys).SafeWithFallback(SettingsLoader.Reference);
            var reader = new SettingsReader(merged, layers);
            var wrong = new HashSet<string>();
            foreach (string key in keys.Except(own.KeysRead))
            {
                try
                {
                    new AkkaRules(reader).Check(key);
                }
                catch (SettingsException e) when (!IsEssential(key, usesTls))
                {
                    own.Warnings.Add($"{e.Message}; the setting is ignored");
                    wrong.Add(key);
                }
            }

            if (wrong.Count == 0)
            {
                own.Warnings.AddRange(reader.Warnings);
                return merged;
            }

            given = KeyPaths.Without(given, wrong);
        }
    }

    private static bool IsEssential(string key, bool usesTls) =>
        key is "akka.loglevel" or "akka.remote.untrusted-mode" or Tcp + "public-hostname" or Tcp + "public-port"
        || (usesTls && key.StartsWith(Tcp + "ssl", StringComparison.Ordinal));
}
