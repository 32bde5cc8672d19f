//! Draws a shape as paths. Each dash is a line of its own: in grey, dashes are often all that
//! tells two shapes apart.

use anyhow::{Result, bail, ensure};
use kurbo::{BezPath, Circle, Ellipse, Line, PathEl, Point, Rect, Shape};
use roxmltree::Node;
use svgtypes::NumberListParser;

use super::{Mark, Properties, coordinate};

/// How far a path may deviate from the curve that it stands for, in the figure's units.
const TOLERANCE: f64 = 0.1;

pub(super) fn draw(node: Node<'_, '_>, properties: &Properties<'_>) -> Result<Vec<Mark>> {
    let path = outline(node)?;
    let bounds = path.bounding_box();
    let margin = properties.number("stroke-width")? / 2.0;
    let mark = |path: &BezPath, paint: &str| Mark {
        svg: format!("<path d=\"{}\" {paint}/>", data(path)),
        extent: bounds.y0 - margin..bounds.y1 + margin,
        is_lane_name: false,
    };
    let mut marks = Vec::new();
    if let Some(fill) = properties.fill()?.filter(|_| !node.has_tag_name("line")) {
        marks.push(mark(&path, &fill));
    }
    if let Some(stroke) = properties.stroke()? {
        let path = dashed(path, properties.get("stroke-dasharray"))?;
        marks.push(mark(&path, &format!("fill=\"none\" {stroke}")));
    }
    Ok(marks)
}

fn outline(node: Node<'_, '_>) -> Result<BezPath> {
    let number = |name| coordinate(node, name);
    let pair = |x, y| anyhow::Ok((number(x)?, number(y)?));
    let text = |name| node.attribute(name).unwrap_or_default();
    Ok(match node.tag_name().name() {
        "path" => BezPath::from_svg(text("d"))?,
        "polyline" => BezPath::from_svg(&format!("M{}", text("points")))?,
        "polygon" => BezPath::from_svg(&format!("M{}Z", text("points")))?,
        "line" => Line::new(pair("x1", "y1")?, pair("x2", "y2")?).to_path(TOLERANCE),
        "circle" => Circle::new(pair("cx", "cy")?, number("r")?).to_path(TOLERANCE),
        "ellipse" => Ellipse::new(pair("cx", "cy")?, pair("rx", "ry")?, 0.0).to_path(TOLERANCE),
        "rect" => {
            let rect = Rect::from_origin_size(pair("x", "y")?, pair("width", "height")?);
            match number("rx")? {
                0.0 => rect.to_path(TOLERANCE),
                radius => rect.to_rounded_rect(radius).to_path(TOLERANCE),
            }
        }
        name => bail!("<{name}> is not supported"),
    })
}

fn dashed(path: BezPath, pattern: &str) -> Result<BezPath> {
    if pattern == "none" {
        return Ok(path);
    }
    let lengths: Vec<f64> = NumberListParser::from(pattern).collect::<Result<_, _>>()?;
    let period: f64 = lengths.iter().sum();
    ensure!(period > 0.0, "the dashes `{pattern}` have no length");
    Ok(kurbo::dash(path.iter(), 0.0, &lengths).collect())
}

/// The path's `d` attribute. `BezPath::to_svg` would write up to 17 digits for each number.
fn data(path: &BezPath) -> String {
    let short = |point: Point| format!("{:.1} {:.1}", point.x, point.y);
    let command = |element| match element {
        PathEl::MoveTo(to) => format!("M{}", short(to)),
        PathEl::LineTo(to) => format!("L{}", short(to)),
        PathEl::QuadTo(a, to) => format!("Q{} {}", short(a), short(to)),
        PathEl::CurveTo(a, b, to) => format!("C{} {} {}", short(a), short(b), short(to)),
        PathEl::ClosePath => "Z".to_string(),
    };
    path.iter().map(command).collect()
}
