using System.Text;
using Cluster.Bench.Compare.Load;
using Cluster.Bench.Compare.Parts;

namespace Cluster.Bench.Compare.Report;

/// <summary>
/// The manual's chart: four panels of bars, each with a scale of its own that begins at 0. It paints its background, so it stays legible
/// where a page's theme differs from the system's.
/// </summary>
internal static class Chart
{
    private const int Width = 800, Margin = 20, Top = 76, PanelWidth = 390, PanelHeight = 140;
    private const int LineHeight = 24, NameWidth = 140, BarMax = 160;

    private const string Style = """
        <style>
          svg { font: 14px system-ui, sans-serif; }
          .page { fill: #ffffff; } text { fill: #1f2328; } .quiet { fill: #59636e; } .ours { fill: #0969da; } .peer { fill: #8c959f; }
          .title { font-weight: 600; }
          @media (prefers-color-scheme: dark) {
            .page { fill: #0d1117; } text { fill: #e6edf3; } .quiet { fill: #9198a1; } .ours { fill: #4493f8; } .peer { fill: #6e7681; }
          }
        </style>
        """;

    public static string Draw(Results results, string machine)
    {
        (string Title, Figures? Figures, Work Work, string[] Servers)[] panels =
        [
            ("One node, SET, 50 clients", results.One, Work.Set, Pairs(Names.Cluster, Names.Valkey)),
            ("Three nodes, SET, 50 clients", results.Three, Work.Set, Pairs(Names.Cluster, Names.ValkeyWait)),
            ("Three nodes, GET, 50 clients", results.Three, Work.Get, Pairs(Names.Cluster, Names.ValkeyWait)),
            ("Three nodes, SET, 1 client", results.Clients, Work.Set.From(1), Pairs(Names.AtLeader, Names.Valkey)),
        ];
        const int Height = Top + 2 * PanelHeight;
        var svg = new StringBuilder();
        svg.Append($"""
            <svg xmlns="http://www.w3.org/2000/svg" width="{Width}" height="{Height}" viewBox="0 0 {Width} {Height}" role="img">
            <title>Operations per second, beside Valkey</title>
            {Style}
            <rect class="page" width="{Width}" height="{Height}" rx="6"/>
            <text class="title" x="{Margin}" y="30" font-size="17">Operations per second, with every write synced</text>
            <text class="quiet" x="{Margin}" y="52">{machine} Each panel has its own scale.</text>

            """);
        foreach (var (i, (title, figures, work, servers)) in panels.Index())
        {
            int x = Margin + i % 2 * PanelWidth, y = Top + i / 2 * PanelHeight + 14;
            svg.Append($"<text class=\"title\" x=\"{x}\" y=\"{y}\">{title}</text>\n");
            var bars = servers.Select(name => (Name: name, Rate: figures?.PerSecond(name, work) ?? 0)).Where(bar => bar.Rate > 0).ToArray();
            foreach (var (name, rate) in bars)
            {
                y += LineHeight;
                double length = BarMax * rate / bars.Max(bar => bar.Rate);
                string style = name.StartsWith(Names.Cluster, StringComparison.Ordinal) ? "ours" : "peer";
                svg.Append($"""
                    <text x="{x}" y="{y}">{name}</text>
                    <rect class="{style}" x="{x + NameWidth}" y="{y - 13}" width="{length:F1}" height="16"/>
                    <text x="{x + NameWidth + length + 6:F1}" y="{y}">{rate:N0}</text>

                    """);
            }
        }

        return svg.Append("</svg>\n").ToString();
    }

    private static string[] Pairs(string ours, string peer) => [ours, peer, Names.Tls(ours), Names.Tls(peer)];
}
